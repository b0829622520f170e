//! The place of the validator key: a file, a keystore or a PKCS#11 token.

mod token;

use std::sync::Arc;

use ande_primitives::ValidatorKey;
use ande_signing::{
    keys::{KeyConfig, random_validator_key, read_configured_key, write_configured_key},
    slashing_protection::DigestSigner,
};
use eyre::{Result, bail};

use self::token::Token;
pub(crate) use self::token::WrongPin;
use crate::{
    config::{Config, Pkcs11},
    directory::{Directory, VALIDATOR_KEY, remove},
};

#[derive(Debug)]
pub(crate) enum KeyStore {
    File(KeyConfig),
    Token(Token),
}

impl KeyStore {
    pub(crate) fn open(config: &Config, directory: &Directory) -> Result<Self> {
        Ok(match config.pkcs11.clone() {
            Some(pkcs11) => {
                let pin_file = directory.secret(&pkcs11.pin_file);
                Self::Token(Token::open(Pkcs11 { pin_file, ..pkcs11 })?)
            }
            None => Self::File(KeyConfig {
                file: directory.path(VALIDATOR_KEY),
                password: config.password_file.as_ref().map(|file| directory.secret(file)),
            }),
        })
    }

    pub(crate) const fn kind(&self) -> &'static str {
        match self {
            Self::File(KeyConfig { password: None, .. }) => "file",
            Self::File(_) => "keystore",
            Self::Token(_) => "pkcs11",
        }
    }

    /// Returns the key, or `None` if the store has none yet.
    pub(crate) fn load(&self) -> Result<Option<Arc<dyn DigestSigner>>> {
        Ok(match self {
            Self::File(key) if !key.file.try_exists()? => None,
            Self::File(key) => Some(Arc::new(read_configured_key(key)?)),
            Self::Token(token) => token.key()?.map(|key| Arc::new(key) as _),
        })
    }

    /// Creates a key in an empty store. A token creates the key itself and never reveals it.
    pub(crate) fn generate(&self) -> Result<()> {
        match self {
            Self::File(_) => self.import(&random_validator_key()),
            Self::Token(token) => token.generate(),
        }
    }

    /// Checks that an empty store accepts a key, by storing and deleting a throwaway key.
    pub(crate) fn check_import(&self) -> Result<()> {
        match self {
            Self::File(file) => Ok(file.check_writable()?),
            Self::Token(token) => token.check_import(&random_validator_key()),
        }
    }

    /// Writes a key to an empty store.
    pub(crate) fn import(&self, key: &ValidatorKey) -> Result<()> {
        match self {
            Self::File(file) => Ok(write_configured_key(file, key)?),
            Self::Token(token) => token.import(key),
        }
    }

    pub(crate) fn export(&self) -> Result<ValidatorKey> {
        Ok(read_configured_key(self.file()?)?)
    }

    pub(crate) fn delete(&self) -> Result<()> {
        Ok(remove(&self.file()?.file)?)
    }

    fn file(&self) -> Result<&KeyConfig> {
        match self {
            Self::File(key) => Ok(key),
            Self::Token(_) => bail!(
                "a key cannot leave a PKCS#11 token: give the validator a new key with `ande \
                 validator rotate-signer`"
            ),
        }
    }
}
