//! The layers of a configuration: defaults, then TOML file, then environment, then flags.

use std::path::{Path, PathBuf};

use ande_util::text_file::read_config;
use figment::{
    Error, Figment, Metadata, Profile, Provider,
    providers::{Env, Format, Serialized, Toml},
    value::{Dict, Map, Value},
};

use super::{
    ConfigError, RawConfig,
    foreign_variables::is_foreign,
    l2_variables::{self, L2Variables},
    migrate::migrate,
    network_layer,
    origin::Variable,
};

/// Merges all layers, from lowest to highest precedence. Also returns the notices of the file's
/// [migration](super::migrate).
pub(super) fn layers(
    file: &Path,
    l2: &L2Variables,
    overrides: &Overrides,
) -> Result<(Figment, Vec<String>), ConfigError> {
    if !file.is_file() {
        return Err(ConfigError::Missing(file.into()));
    }
    let text =
        read_config(file).map_err(|source| ConfigError::Read { file: file.into(), source })?;
    // Scripts produce an empty variable from every unset `${NAME}`.
    let environment =
        Env::prefixed("ANDE_").ignore_empty(true).filter(|key| !is_foreign(key.as_str()));
    let environment = environment.split("__");
    let retyped = retyped(environment.metadata(), environment.iter());
    let (mut data, mut notices) = (Toml::string(&text).data(), Vec::new());
    for keys in data.iter_mut().flat_map(Map::values_mut) {
        notices.extend(migrate(keys).map_err(ConfigError::Parse)?);
    }
    let mut layers = Figment::from(Serialized::defaults(RawConfig::default()))
        .merge(ParsedFile { path: file, data });
    for variable in l2.settings()? {
        layers = layers.merge(variable);
    }
    layers = layers.merge(environment);
    for variable in retyped {
        layers = layers.merge(variable);
    }
    for (key, value) in overrides.pairs() {
        layers = layers.merge((key, value));
    }
    Ok((network_layer::apply(layers, file)?, notices))
}

/// Returns whether an environment variable of this name can affect a node.
#[must_use]
pub fn is_variable(name: &str) -> bool {
    name.starts_with("ANDE_") || l2_variables::is_l2_variable(name)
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
        let fits =
            |value: &Value| defaults.clone().merge((&key, value)).extract::<RawConfig>().is_ok();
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

/// The result of parsing the file, labeled with its path so that errors name the file.
struct ParsedFile<'a> {
    path: &'a Path,
    data: Result<Map<Profile, Dict>, Error>,
}

impl Provider for ParsedFile<'_> {
    fn metadata(&self) -> Metadata {
        Metadata::from("TOML file", self.path)
    }

    fn data(&self) -> Result<Map<Profile, Dict>, Error> {
        self.data.clone()
    }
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

    #[test]
    fn variables_have_the_types_of_their_keys() {
        let variables = [
            ("name", "007"),
            ("chain.l2_chain_id", "7"),
            ("l1.rpc_urls", "http://a:1, http://b:2"),
            ("execution_client.url", "5"),
            ("l1.poll_interval_ms", "soon"),
        ];
        let variables = variables.map(|(key, text)| (key, text.to_owned())).into_iter();
        let retyped = retyped(Metadata::named("environment"), variables);
        let values: Vec<_> = retyped.into_iter().map(|it| (it.key, it.value)).collect();
        let urls: Vec<Value> = ["http://a:1", "http://b:2"].map(Value::from).to_vec();
        let wanted = [
            ("name".to_owned(), Value::from("007")),
            ("l1.rpc_urls".to_owned(), urls.into()),
            ("execution_client.url".to_owned(), Value::from("5")),
        ];
        assert_eq!(values, wanted);
    }
}
