//! A secp256k1 key in a PKCS#11 token, such as a hardware security module.

use std::sync::Arc;

use alloy_primitives::{Address, B256};
use ande_consensus_api::SignError;
use ande_primitives::{Signature, ValidatorKey};
use ande_signing::{keys::read_password, slashing_protection::DigestSigner};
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
/// The label of the throwaway key.
const TRIAL_LABEL: &str = "trial-import-of-ande-signer";
const NEW_KEY: &str =
    "create a key in it with `ande-signer init --new-key`, and rotate to that key";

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
        let label = connection.config.key.clone();
        Ok(connection.address(&label)?.map(|address| TokenKey { token: self.clone(), address }))
    }

    pub(crate) fn generate(&self) -> Result<()> {
        let mut connection = self.0.lock();
        let (public, private) = templates(&connection.config.key);
        let session = connection.session()?;
        session.generate_key_pair(&Mechanism::EccKeyPairGen, &public, &private)?;
        Ok(())
    }

    pub(crate) fn import(&self, key: &ValidatorKey) -> Result<()> {
        let mut connection = self.0.lock();
        let label = connection.config.key.clone();
        connection.import(&label, key)
    }

    /// Imports a throwaway key under its own label, signs with it, and deletes it.
    pub(crate) fn check_import(&self, throwaway: &ValidatorKey) -> Result<()> {
        let mut connection = self.0.lock();
        // A session does not survive the token's absence, and no vote has noticed that yet.
        (connection.session, connection.private_key) = (None, None);
        ensure!(
            connection.config.key != TRIAL_LABEL,
            "this pkcs11.key is reserved: choose another"
        );
        connection.delete(TRIAL_LABEL)?;
        let imported = connection.import(TRIAL_LABEL, throwaway);
        let signed = imported.and_then(|()| connection.address(TRIAL_LABEL));
        let deleted = connection.delete(TRIAL_LABEL);
        ensure!(signed? == Some(throwaway.address()), "the token loses imported keys: {NEW_KEY}");
        deleted
    }
}

impl Connection {
    /// Returns the address of a key pair, after checking that it signs.
    fn address(&mut self, label: &str) -> Result<Option<Address>> {
        let Some(private) = self.find(label, ObjectClass::PRIVATE_KEY)? else { return Ok(None) };
        let public = self.find(label, ObjectClass::PUBLIC_KEY)?;
        let public = public.wrap_err_with(|| format!("the token has no public key {label:?}"))?;
        let wanted = [AttributeType::EcParams, AttributeType::EcPoint];
        let point = match &self.session()?.get_attributes(public, &wanted)?[..] {
            [Attribute::EcParams(curve), Attribute::EcPoint(point)] if *curve == SECP256K1 => {
                // The standard asks for DER, but some modules return the bare point.
                VerifyingKey::from_sec1_bytes(
                    point.get(point.len().saturating_sub(65)..).unwrap_or(point),
                )?
            }
            _ => bail!("the key {label:?} is not a secp256k1 key"),
        };
        let address = Address::from_public_key(&point);
        self.sign_with(private, B256::repeat_byte(1), address)?;
        Ok(Some(address))
    }

    /// Tries the public key first, so that an interrupted import leaves the token without a key.
    /// A YubiHSM rejects that, and takes or derives the public key once it has the private key.
    fn import(&mut self, label: &str, key: &ValidatorKey) -> Result<()> {
        let (mut public, mut private) = templates(label);
        let point = key.signing_key().verifying_key().to_encoded_point(false);
        public.push(Attribute::EcPoint([&POINT_HEADER, point.as_bytes()].concat()));
        private.push(Attribute::EcParams(SECP256K1.into()));
        private.push(Attribute::Value(key.signing_key().to_bytes().to_vec()));
        ensure!(
            self.find(label, ObjectClass::PRIVATE_KEY)?.is_none(),
            "the token has a key {label:?} already: restart the signer to load it"
        );
        // An interrupted import may have left the public half of another key.
        self.delete(label)?;
        let rejected = || format!("the token does not accept an imported key: {NEW_KEY}");
        let _ = self.session()?.create_object(&public);
        self.session()?.create_object(&private).wrap_err_with(rejected)?;
        if self.find(label, ObjectClass::PUBLIC_KEY)?.is_none() {
            self.session()?.create_object(&public).wrap_err_with(rejected)?;
        }
        Ok(())
    }

    fn delete(&mut self, label: &str) -> Result<()> {
        for class in [ObjectClass::PRIVATE_KEY, ObjectClass::PUBLIC_KEY] {
            if let Some(object) = self.find(label, class)? {
                let deleted = self.session()?.destroy_object(object);
                deleted.wrap_err_with(|| format!("the token does not delete the key {label:?}"))?;
            }
        }
        Ok(())
    }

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

    fn find(&mut self, label: &str, class: ObjectClass) -> Result<Option<ObjectHandle>> {
        let template = [Attribute::Class(class), Attribute::Label(label.into())];
        let found = self.session()?.find_objects(&template)?;
        ensure!(found.len() <= 1, "the token has several keys with the label {label:?}");
        Ok(found.first().copied())
    }

    fn sign(&mut self, digest: B256, address: Address) -> Result<Signature> {
        let key = match self.private_key {
            Some(key) => key,
            None => self
                .find(&self.config.key.clone(), ObjectClass::PRIVATE_KEY)?
                .wrap_err("the token has lost the key")?,
        };
        self.private_key = Some(key);
        self.sign_with(key, digest, address)
    }

    fn sign_with(
        &mut self,
        key: ObjectHandle,
        digest: B256,
        address: Address,
    ) -> Result<Signature> {
        let signature = self.session()?.sign(&Mechanism::Ecdsa, key, digest.as_slice())?;
        recoverable(&signature, digest, address)
    }
}

/// Returns the attributes of a public key and of its private key, which cannot be extracted.
fn templates(label: &str) -> (Vec<Attribute>, Vec<Attribute>) {
    let common = |class| {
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
