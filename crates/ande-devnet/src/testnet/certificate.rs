//! The self-signed TLS certificate of a testnet's load balancer (X.509, RFC 5280).

use std::{
    net::{Ipv4Addr, Ipv6Addr},
    time::{Duration, SystemTime},
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use eyre::{ContextCompat as _, Result, eyre};
use ring::{
    rand::SystemRandom,
    signature::{ECDSA_P256_SHA256_ASN1_SIGNING, EcdsaKeyPair, KeyPair as _},
};

const DAY: Duration = Duration::from_secs(86_400);
/// Apple's clients reject a certificate that is valid for more than 825 days.
const VALID_DAYS: u32 = 800;

// DER tags.
const BOOLEAN: u8 = 0x01;
const INTEGER: u8 = 0x02;
const BIT_STRING: u8 = 0x03;
const OCTET_STRING: u8 = 0x04;
const OID: u8 = 0x06;
const UTF8_STRING: u8 = 0x0c;
const UTC_TIME: u8 = 0x17;
const SEQUENCE: u8 = 0x30;
const SET: u8 = 0x31;
const DNS_NAME: u8 = 0x82;
const IP_ADDRESS: u8 = 0x87;
const VERSION: u8 = 0xa0;
const EXTENSIONS: u8 = 0xa3;

// Encoded object identifiers.
const COMMON_NAME: &[u8] = &[0x55, 4, 3];
const SUBJECT_ALT_NAME: &[u8] = &[0x55, 29, 17];
const BASIC_CONSTRAINTS: &[u8] = &[0x55, 29, 19];
const EXTENDED_KEY_USAGE: &[u8] = &[0x55, 29, 37];
const SERVER_AUTH: &[u8] = &[0x2b, 6, 1, 5, 5, 7, 3, 1];
const EC_PUBLIC_KEY: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 2, 1];
const P256: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 3, 1, 7];
const ECDSA_WITH_SHA256: &[u8] = &[0x2a, 0x86, 0x48, 0xce, 0x3d, 4, 3, 2];

/// A certificate and its private key, both as PEM.
pub(super) struct Certificate {
    pub(super) public: String,
    pub(super) key: String,
}

/// Creates a certificate for this machine and for the container `haproxy`. It is no certificate
/// authority, so a client that trusts it does not trust its key for any other host.
pub(super) fn self_signed() -> Result<Certificate> {
    let (algorithm, random) = (&ECDSA_P256_SHA256_ASN1_SIGNING, SystemRandom::new());
    let failed = || eyre!("cannot create the TLS key");
    let pkcs8 = EcdsaKeyPair::generate_pkcs8(algorithm, &random).map_err(|_| failed())?;
    let key = EcdsaKeyPair::from_pkcs8(algorithm, pkcs8.as_ref(), &random).map_err(|_| failed())?;
    let public_key = key.public_key().as_ref();

    let signature_algorithm = sequence(&[der(OID, ECDSA_WITH_SHA256)]);
    let name = sequence(&[der(OID, COMMON_NAME), der(UTF8_STRING, b"ANDE testnet")]);
    let name = sequence(&[der(SET, &name)]);
    // The certificate is also valid for a client whose clock is behind.
    let start = SystemTime::now() - DAY;
    let hosts = sequence(&[
        der(DNS_NAME, b"localhost"),
        der(DNS_NAME, b"haproxy"),
        der(IP_ADDRESS, &Ipv4Addr::LOCALHOST.octets()),
        der(IP_ADDRESS, &Ipv6Addr::LOCALHOST.octets()),
    ]);
    let usage = sequence(&[der(OID, SERVER_AUTH)]);
    let critical = der(BOOLEAN, &[0xff]);
    let extensions = sequence(&[
        sequence(&[der(OID, BASIC_CONSTRAINTS), critical, der(OCTET_STRING, &sequence(&[]))]),
        sequence(&[der(OID, EXTENDED_KEY_USAGE), der(OCTET_STRING, &usage)]),
        sequence(&[der(OID, SUBJECT_ALT_NAME), der(OCTET_STRING, &hosts)]),
    ]);
    let signed = sequence(&[
        der(VERSION, &der(INTEGER, &[2])),
        // The serial number is positive, because a public key starts with the byte 4.
        der(INTEGER, &public_key[..16]),
        signature_algorithm.clone(),
        name.clone(),
        sequence(&[time(start)?, time(start + DAY * VALID_DAYS)?]),
        name,
        sequence(&[sequence(&[der(OID, EC_PUBLIC_KEY), der(OID, P256)]), bits(public_key)]),
        der(EXTENSIONS, &extensions),
    ]);
    let signature = key.sign(&random, &signed).map_err(|_| failed())?;
    let certificate = sequence(&[signed, signature_algorithm, bits(signature.as_ref())]);
    Ok(Certificate {
        public: pem("CERTIFICATE", &certificate),
        key: pem("PRIVATE KEY", pkcs8.as_ref()),
    })
}

/// Encodes a value of less than 64 KiB.
fn der(tag: u8, content: &[u8]) -> Vec<u8> {
    let [.., high, low] = content.len().to_be_bytes();
    let length: &[u8] = match content.len() {
        0..0x80 => &[low],
        0x80..0x100 => &[0x81, low],
        _ => &[0x82, high, low],
    };
    [&[tag], length, content].concat()
}

fn sequence(parts: &[Vec<u8>]) -> Vec<u8> {
    der(SEQUENCE, &parts.concat())
}

fn bits(bytes: &[u8]) -> Vec<u8> {
    der(BIT_STRING, &[&[0], bytes].concat())
}

/// Encodes midnight of the day of `time`, in the form that certificates use until 2049.
fn time(time: SystemTime) -> Result<Vec<u8>> {
    // For example "Tue, 05 Jan 2027 02:51:05 GMT".
    let date = httpdate::fmt_http_date(time);
    let (day, month, year) = (&date[5..7], &date[8..11], &date[14..16]);
    let month = "JanFebMarAprMayJunJulAugSepOctNovDec".find(month).wrap_err("no month")? / 3 + 1;
    Ok(der(UTC_TIME, format!("{year}{month:02}{day}000000Z").as_bytes()))
}

fn pem(label: &str, bytes: &[u8]) -> String {
    let lines: Vec<String> = bytes.chunks(48).map(|chunk| STANDARD.encode(chunk)).collect();
    format!("-----BEGIN {label}-----\n{}\n-----END {label}-----\n", lines.join("\n"))
}
