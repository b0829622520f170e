//! The layers of a configuration: defaults, then TOML file, then environment, then flags.

use std::path::{Path, PathBuf};

use ande_keys::read_config;
use figment::{
    Error, Figment, Metadata, Profile, Provider,
    providers::{Env, Format, Serialized, Toml},
    value::{Dict, Map, Value},
};

use super::{
    ConfigError, RawConfig,
    foreign_variables::is_foreign,
    l2_variables::{self, L2Variables},
    network_layer,
};

/// Renamed sections, as (current name, old name). The old name remains a valid alias.
pub(super) const OLDER_NAMES: [(&str, &str); 1] = [("execution_client", "engine")];

/// Merges all layers, from lowest to highest precedence.
pub(super) fn layers(
    file: &Path,
    l2: &L2Variables,
    overrides: &Overrides,
) -> Result<Figment, ConfigError> {
    if !file.is_file() {
        return Err(ConfigError::Missing(file.into()));
    }
    let text =
        read_config(file).map_err(|source| ConfigError::Read { file: file.into(), source })?;
    let environment =
        Env::prefixed("ANDE_").filter(|key| !is_foreign(key.as_str()) && !is_empty(key.as_str()));
    let environment = environment.split("__");
    let retyped = retyped(environment.metadata(), environment.iter());
    let mut layers = Figment::from(Serialized::defaults(RawConfig::default()))
        .merge(Renamed(Named(file, Toml::string(&text))));
    for variable in l2.settings()? {
        layers = layers.merge(variable);
    }
    layers = layers.merge(Renamed(environment));
    for variable in retyped {
        layers = layers.merge(Renamed(variable));
    }
    for (key, value) in overrides.pairs() {
        layers = layers.merge((key, value));
    }
    Ok(network_layer::apply(layers, file)?)
}

/// The layer that set a key.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    Default,
    File,
    Environment,
    Network,
}

impl Origin {
    pub(super) fn of(layers: &Figment, key: &str) -> Self {
        match layers.find_metadata(key).map(|metadata| metadata.name.as_ref()) {
            Some(network_layer::LAYER) => Self::Network,
            Some(name) if name.contains("environment") => Self::Environment,
            Some(name) if name.contains("TOML") => Self::File,
            _ => Self::Default,
        }
    }
}

/// Returns whether an environment variable of this name can affect a node.
#[must_use]
pub fn is_variable(name: &str) -> bool {
    name.starts_with("ANDE_") || l2_variables::is_l2_variable(name)
}

/// Returns whether `ANDE_<key>` is empty. Empty variables are ignored, because scripts produce them
/// from every unset `${NAME}`.
fn is_empty(key: &str) -> bool {
    std::env::var_os(format!("ANDE_{key}")).is_some_and(|value| value.is_empty())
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

/// Converts variables whose inferred type does not fit their key. For example, `007` can be a name
/// rather than a number, and a single URL can be a list.
fn retyped(
    metadata: Metadata,
    variables: impl Iterator<Item = (impl ToString, String)>,
) -> Vec<Variable> {
    let defaults = Figment::from(Serialized::defaults(RawConfig::default()));
    let variable = |(key, text): (_, String)| {
        let key = ToString::to_string(&key);
        let fits = |value: &Value| {
            defaults.clone().merge(Renamed((&key, value))).extract::<RawConfig>().is_ok()
        };
        let Ok(plain) = text.parse::<Value>();
        if fits(&plain) {
            return None;
        }
        let list: Vec<Value> = text.split(',').map(|part| part.trim().into()).collect();
        let value = [Value::from(text), list.into()].into_iter().find(fits)?;
        Some(Variable { metadata: metadata.clone(), key, value })
    };
    variables.filter_map(variable).collect()
}

/// A provider for text that was already read, labeled with its file so that errors name the file.
struct Named<'a, P>(&'a Path, P);

impl<P: Provider> Provider for Named<'_, P> {
    fn metadata(&self) -> Metadata {
        Metadata::from("TOML file", self.0)
    }

    fn data(&self) -> Result<Map<Profile, Dict>, Error> {
        self.1.data()
    }
}

/// A provider that accepts the old names of renamed sections.
struct Renamed<P>(P);

impl<P: Provider> Provider for Renamed<P> {
    fn metadata(&self) -> Metadata {
        self.0.metadata()
    }

    fn data(&self) -> Result<Map<Profile, Dict>, Error> {
        let mut data = self.0.data()?;
        for (name, older) in OLDER_NAMES {
            for layer in data.values_mut() {
                rename(layer, name, older).map_err(Error::from)?;
            }
        }
        Ok(data)
    }
}

/// Moves the keys under a section's old name to its current name.
fn rename(layer: &mut Dict, name: &str, older: &str) -> Result<(), String> {
    let Some(old) = layer.remove(older) else { return Ok(()) };
    let (old, section) = match (old, layer.get_mut(name)) {
        (Value::Dict(_, old), Some(Value::Dict(_, section))) => (old, section),
        (old, _) => {
            layer.insert(name.into(), old);
            return Ok(());
        }
    };
    for (key, value) in old {
        if section.get(&key).is_some_and(|present| *present != value) {
            return Err(format!(
                "[{older}] is the old name of [{name}], and the two sections have different values \
                 for {key}: keep [{name}]"
            ));
        }
        section.insert(key, value);
    }
    Ok(())
}

/// Values given as flags.
#[derive(Clone, Debug, Default, clap::Args)]
pub struct Overrides {
    /// Name of the node in logs and metrics
    #[arg(long)]
    name: Option<String>,
    /// Directory for databases and other persistent data
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// Log filter, for example "info" or "debug,hyper=warn"
    #[arg(long, value_name = "FILTER")]
    log: Option<String>,
    /// Listen address of the public JSON-RPC server (HTTP)
    #[arg(long, value_name = "ADDRESS")]
    rpc_listen: Option<String>,
    /// Listen address of the public JSON-RPC server (WebSocket)
    #[arg(long, value_name = "ADDRESS")]
    ws_listen: Option<String>,
    /// Listen address for metrics and status
    #[arg(long, value_name = "ADDRESS")]
    ops_listen: Option<String>,
    /// Listen address of the consensus network
    #[arg(long, value_name = "ADDRESS")]
    p2p_listen: Option<String>,
}

impl Overrides {
    fn pairs(&self) -> Vec<(&'static str, String)> {
        [
            ("name", self.name.clone()),
            ("data_dir", self.data_dir.as_ref().map(|path| path.display().to_string())),
            ("log.filter", self.log.clone()),
            ("rpc.listen", self.rpc_listen.clone()),
            ("rpc.ws_listen", self.ws_listen.clone()),
            ("ops.listen", self.ops_listen.clone()),
            ("p2p.listen", self.p2p_listen.clone()),
        ]
        .into_iter()
        .filter_map(|(key, value)| Some((key, value?)))
        .collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// `url` and `jwt_secret` of the execution client after two layers.
    fn client(weaker: &str, stronger: &str) -> Result<(String, String), String> {
        let layers = Figment::from(Serialized::defaults(RawConfig::default()))
            .merge(Renamed(Toml::string(weaker)))
            .merge(Renamed(Toml::string(stronger)));
        let client = layers
            .extract::<RawConfig>()
            .map_err(|error| error.to_string())?
            .execution_client
            .unwrap_or_default();
        let secret = client.jwt_secret.unwrap_or_default();
        Ok((client.url.unwrap_or_default(), secret.display().to_string()))
    }

    #[test]
    fn a_section_may_have_its_older_name() {
        let both = Ok(("a".to_owned(), "b".to_owned()));
        let (new, old) = ("[execution_client]\n", "[engine]\n");
        for (weaker, stronger) in [(new, new), (new, old), (old, new), (old, old)] {
            let weaker = format!("{weaker}url = \"x\"\njwt_secret = \"b\"");
            assert_eq!(client(&weaker, &format!("{stronger}url = \"a\"")), both, "{stronger}");
        }
        let each = format!("{new}url = \"a\"\n{old}jwt_secret = \"b\"");
        assert_eq!(client(&each, ""), both);
        assert_eq!(client(&format!("{each}\nurl = \"a\""), ""), both);
    }

    #[test]
    fn variables_have_the_types_of_their_keys() {
        let variables = [
            ("name", "007"),
            ("chain.l2_chain_id", "7"),
            ("l1.rpc_urls", "http://a:1, http://b:2"),
            ("engine.url", "5"),
            ("l1.poll_interval_ms", "soon"),
        ];
        let variables = variables.map(|(key, text)| (key, text.to_owned())).into_iter();
        let retyped = retyped(Metadata::named("environment"), variables);
        let values: Vec<_> = retyped.into_iter().map(|it| (it.key, it.value)).collect();
        let urls: Vec<Value> = ["http://a:1", "http://b:2"].map(Value::from).to_vec();
        let wanted = [
            ("name".to_owned(), Value::from("007")),
            ("l1.rpc_urls".to_owned(), urls.into()),
            ("engine.url".to_owned(), Value::from("5")),
        ];
        assert_eq!(values, wanted);
    }

    #[test]
    fn two_names_that_contradict_each_other_are_refused() {
        let text = "[execution_client]\nurl = \"a\"\n[engine]\nurl = \"b\"";
        let error = client(text, "").unwrap_err();
        assert!(error.contains("different values for url: keep [execution_client]"), "{error}");
        let error = client("[engine]\nurls = \"a\"", "").unwrap_err();
        assert!(error.contains("urls"), "{error}");
    }
}
