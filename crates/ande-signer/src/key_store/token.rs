//! A secp256k1 key in a PKCS#11 token, such as a hardware security module.

use std::sync::Arc;

use alloy_primitives::{Address, B256};
use ande_consensus_api::SignError;
use ande_keys::read_password;
use ande_primitives::{Signature, ValidatorKey};
use ande_slashing_protection::DigestSigner;
use cryptoki::{
    context::{CInitializeArgs, CInitializeFlags, Pkcs11 as Module},
    error::{Error, RvError},
    mechanism::Mechanism,
    object::{Attribute, AttributeType, KeyType, ObjectClass, ObjectHandle},
    session::{Session, UserType},
    types::AuthPin,
};
use eyre::{ContextCompat as _, Result, WrapErr as _, bail, ensure};
use k256::ecdsa::VerifyingKey;
use parking_lot::Mutex;

use crate::config::Pkcs11;

/// The DER encoding of secp256k1's object identifier, 1.3.132.0.10.
const SECP256K1: [u8; 7] = [0x06, 0x05, 0x2b, 0x81, 0x04, 0x00, 0x0a];
/// The DER header of an octet string that holds an uncompressed point.
const POINT_HEADER: [u8; 2] = [0x04, 65];

/// A token with its session, which is opened again after a failure.
#[derive(Clone, Debug)]
pub(crate) struct Token(Arc<Mutex<Connection>>);

#[derive(Debug)]
struct Connection {
    config: Pkcs11,
    module: Module,
    pin: AuthPin,
    /// Tokens lock themselves after a few wrong PINs, so a rejected PIN is not tried again.
    is_pin_rejected: bool,
    session: Option<Session>,
    /// The private key's handle in that session.
    private_key: Option<ObjectHandle>,
}

/// The key of a token.
#[derive(Debug)]
pub(crate) struct TokenKey {
    token: Token,
    address: Address,
}

/// A token rejected the PIN. A restart would use up the attempts that are left.
#[derive(Debug)]
pub(crate) struct WrongPin;

impl std::fmt::Display for WrongPin {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("the token rejected the PIN: correct pkcs11.pin_file, and restart the signer")
    }
}

impl Token {
    /// Loads the module and logs in.
    pub(crate) fn open(config: Pkcs11) -> Result<Self> {
        let module = Module::new(&config.module)
            .wrap_err_with(|| format!("cannot load pkcs11.module {}", config.module.display()))?;
        let pin = AuthPin::from(read_password(&config.pin_file)?.as_str());
        let mut connection = Connection {
            config,
            module,
            pin,
            is_pin_rejected: false,
            session: None,
            private_key: None,
        };
        connection.session()?;
        Ok(Self(Arc::new(Mutex::new(connection))))
    }

    /// Returns the key with the configured label, after checking that it signs.
    pub(crate) fn key(&self) -> Result<Option<TokenKey>> {
        let mut connection = self.0.lock();
        if connection.find(ObjectClass::PRIVATE_KEY)?.is_none() {
            return Ok(None);
        }
        let label = connection.config.key.clone();
        let public = connection.find(ObjectClass::PUBLIC_KEY)?;
        let public = public.wrap_err_with(|| format!("the token has no public key {label:?}"))?;
        let wanted = [AttributeType::EcParams, AttributeType::EcPoint];
        let point = match &connection.session()?.get_attributes(public, &wanted)?[..] {
            [Attribute::EcParams(curve), Attribute::EcPoint(point)] if *curve == SECP256K1 => {
                // The standard asks for DER, but some modules return the bare point.
                VerifyingKey::from_sec1_bytes(
                    point.get(point.len().saturating_sub(65)..).unwrap_or(point),
                )?
            }
            _ => bail!("the key {label:?} is not a secp256k1 key"),
        };
        let address = Address::from_public_key(&point);
        connection.sign(B256::repeat_byte(1), address)?;
        Ok(Some(TokenKey { token: self.clone(), address }))
    }

    pub(crate) fn generate(&self) -> Result<()> {
        let mut connection = self.0.lock();
        let (public, private) = connection.templates();
        let session = connection.session()?;
        session.generate_key_pair(&Mechanism::EccKeyPairGen, &public, &private)?;
        Ok(())
    }

    /// Writes the public key first. An interrupted import then leaves the token without a key.
    pub(crate) fn import(&self, key: &ValidatorKey) -> Result<()> {
        let mut connection = self.0.lock();
        let (mut public, mut private) = connection.templates();
        let point = key.signing_key().verifying_key().to_encoded_point(false);
        public.push(Attribute::EcPoint([&POINT_HEADER, point.as_bytes()].concat()));
        private.push(Attribute::EcParams(SECP256K1.into()));
        private.push(Attribute::Value(key.signing_key().to_bytes().to_vec()));
        let has_public = connection.find(ObjectClass::PUBLIC_KEY)?.is_some();
        let session = connection.session()?;
        if !has_public {
            session.create_object(&public)?;
        }
        session.create_object(&private).wrap_err(
            "the token does not accept the key: create one with `ande-signer init --new-key`, and \
             rotate to it",
        )?;
        Ok(())
    }
}

impl Connection {
    fn session(&mut self) -> Result<&Session> {
        let session = match self.session.take() {
            Some(session) => session,
            None => self.log_in()?,
        };
        Ok(self.session.insert(session))
    }

    fn log_in(&mut self) -> Result<Session> {
        ensure!(!self.is_pin_rejected, WrongPin);
        // A module finds a token that was unplugged only after it is initialised again.
        let _ = self.module.clone().finalize();
        self.module.initialize(CInitializeArgs::new(CInitializeFlags::OS_LOCKING_OK))?;
        let (module, label) = (&self.module, &self.config.token);
        let has_label = |slot: &_| module.get_token_info(*slot).is_ok_and(|it| it.label() == label);
        let slot = module.get_slots_with_token()?.into_iter().find(has_label);
        let slot = slot.wrap_err_with(|| format!("the module has no token {label:?}"))?;
        let session = module.open_rw_session(slot)?;
        let login = session.login(UserType::User, Some(&self.pin));
        self.is_pin_rejected = matches!(login, Err(Error::Pkcs11(RvError::PinIncorrect, _)));
        ensure!(!self.is_pin_rejected, WrongPin);
        login?;
        Ok(session)
    }

    fn find(&mut self, class: ObjectClass) -> Result<Option<ObjectHandle>> {
        let label = self.config.key.clone();
        let template = [Attribute::Class(class), Attribute::Label(label.clone().into())];
        let found = self.session()?.find_objects(&template)?;
        ensure!(found.len() <= 1, "the token has several keys with the label {label:?}");
        Ok(found.first().copied())
    }

    /// Returns the attributes of a public key and of its private key, which cannot be extracted.
    fn templates(&self) -> (Vec<Attribute>, Vec<Attribute>) {
        let common = |class| {
            let label = self.config.key.as_bytes();
            [
                Attribute::Class(class),
                Attribute::KeyType(KeyType::EC),
                Attribute::Token(true),
                Attribute::Label(label.into()),
                Attribute::Id(label.into()),
            ]
        };
        let public = [Attribute::Verify(true), Attribute::EcParams(SECP256K1.into())];
        let private = [
            Attribute::Sign(true),
            Attribute::Private(true),
            Attribute::Sensitive(true),
            Attribute::Extractable(false),
        ];
        (
            [&common(ObjectClass::PUBLIC_KEY)[..], &public].concat(),
            [&common(ObjectClass::PRIVATE_KEY)[..], &private].concat(),
        )
    }

    fn sign(&mut self, digest: B256, address: Address) -> Result<Signature> {
        let key = match self.private_key {
            Some(key) => key,
            None => self.find(ObjectClass::PRIVATE_KEY)?.wrap_err("the token has lost the key")?,
        };
        self.private_key = Some(key);
        let signature = self.session()?.sign(&Mechanism::Ecdsa, key, digest.as_slice())?;
        recoverable(&signature, digest, address)
    }
}

/// Converts a token's `r || s`, which may have a high `s` and has no recovery ID.
fn recoverable(signature: &[u8], digest: B256, address: Address) -> Result<Signature> {
    let signature = k256::ecdsa::Signature::from_slice(signature)?;
    let mut bytes = [0; Signature::BYTES];
    bytes[..64].copy_from_slice(&signature.normalize_s().unwrap_or(signature).to_bytes());
    let with_id = |id| {
        bytes[64] = id;
        Signature::from_bytes(bytes)
    };
    let found = [27, 28].into_iter().map(with_id).find(|it| it.recover(digest) == Ok(address));
    found.wrap_err("the token's private key does not belong to its public key")
}

impl DigestSigner for TokenKey {
    fn address(&self) -> Address {
        self.address
    }

    fn sign_digest(&self, digest: B256) -> Result<Signature, SignError> {
        let mut connection = self.token.0.lock();
        connection.sign(digest, self.address).map_err(|error| {
            (connection.session, connection.private_key) = (None, None);
            SignError::Unavailable(format!("the PKCS#11 token cannot sign: {error:#}"))
        })
    }
}
