//! Values that remember which layer of the configuration set them.

use figment::{
    Error, Figment, Metadata, Profile, Provider,
    value::{Dict, Map, Value},
};

/// The name of this layer in figment's metadata.
pub(super) const NETWORK_LAYER: &str = "network file";

/// The layer that set a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    Default,
    File,
    Environment,
    Network,
}

impl Origin {
    pub(super) fn find(layers: &Figment, key: &str) -> Self {
        match layers.find_metadata(key).map(|metadata| metadata.name.as_ref()) {
            Some(NETWORK_LAYER) => Self::Network,
            Some(name) if name.contains("environment") => Self::Environment,
            Some(name) if name.contains("TOML") => Self::File,
            _ => Self::Default,
        }
    }
}

/// The value of one key, such as an environment variable that was converted to the key's type.
pub(super) struct Variable {
    pub(super) metadata: Metadata,
    pub(super) key: String,
    pub(super) value: Value,
}

impl Provider for Variable {
    fn metadata(&self) -> Metadata {
        self.metadata.clone()
    }

    fn data(&self) -> Result<Map<Profile, Dict>, Error> {
        (&self.key, &self.value).data()
    }
}
