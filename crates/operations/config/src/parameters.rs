//! Lays the chain's changed parameters over the settings with which it was launched.

use std::time::Duration;

use ande_batch_codec::{BatchLimits, MAX_BLOBS};
use ande_batcher::{BatcherConfig, DataChoice};
use ande_primitives::forks::{Parameter, ParameterValues};

use crate::{
    ConsensusTimeouts, Mode, NetworkSettings, NodeConfig,
    batcher::RawBatcher,
    checker::{Checker, whole_millis},
    consensus::default_timeouts_ms,
};

/// The values of `batchData`, in the order of their numbers.
const PLACES: [DataChoice; 4] =
    [DataChoice::Auto, DataChoice::Calldata, DataChoice::Blobs, DataChoice::Celestia];

/// The settings of a node that follow the chain's parameters.
#[derive(Clone, Copy, Debug)]
pub struct Adjustable {
    /// Time between blocks under load.
    pub block_time: Duration,
    /// Maximum time between blocks on an idle chain.
    pub heartbeat: Duration,
    /// The consensus timeouts.
    pub timeouts: ConsensusTimeouts,
    /// How batches are cut and posted.
    pub batcher: BatcherConfig,
    /// Whether validators enforce their inclusion lists. Only a parameter switches this on.
    pub enforces_lists: bool,
    mode: Mode,
    has_client: bool,
}

impl Adjustable {
    /// Applies changed parameters. Every combination gives usable settings, because a change names
    /// only some parameters: a heartbeat or an idle interval that would be too short is lengthened.
    #[must_use]
    pub fn overlaid(self, changed: &ParameterValues) -> Self {
        let millis = |parameter| changed.number(parameter).map(Duration::from_millis);
        let block_time = millis(Parameter::BlockTime).unwrap_or(self.block_time);
        let mut timeouts = self.timeouts;
        // Faster blocks bring the validators no closer together, so timeouts only grow.
        if block_time > self.block_time {
            let (propose_ms, vote_ms) = default_timeouts_ms(block_time, self.mode, self.has_client);
            timeouts.propose = timeouts.propose.max(Duration::from_millis(propose_ms));
            timeouts.vote = timeouts.vote.max(Duration::from_millis(vote_ms));
        }
        let interval = millis(Parameter::BatchInterval).unwrap_or(self.batcher.interval);
        let idle_interval = millis(Parameter::BatchIdleInterval).or(self.batcher.idle_interval);
        Self {
            block_time,
            heartbeat: millis(Parameter::Heartbeat).unwrap_or(self.heartbeat).max(block_time),
            timeouts,
            batcher: BatcherConfig {
                interval,
                idle_interval: idle_interval.map(|idle| idle.max(interval)),
                ..with_data(self.batcher, changed)
            },
            enforces_lists: changed
                .get(Parameter::InclusionLists)
                .map_or(self.enforces_lists, |value| value != 0),
            ..self
        }
    }

    /// Returns the values of the parameters that these settings cover.
    #[must_use]
    pub fn values(&self) -> ParameterValues {
        let batcher = &self.batcher;
        let mut values = ParameterValues::default();
        for (parameter, value) in [
            (Parameter::BlockTime, whole_millis(self.block_time)),
            (Parameter::Heartbeat, whole_millis(self.heartbeat)),
            (Parameter::BatchInterval, batcher.cut_rules().interval_ms),
            (Parameter::BatchIdleInterval, batcher.cut_rules().idle_interval_ms),
            (Parameter::BatchMaxBytes, batcher.max_data_bytes as u64),
            (
                Parameter::BatchData,
                PLACES.iter().position(|it| *it == place(batcher)).unwrap_or(0) as u64,
            ),
            (Parameter::InclusionLists, self.enforces_lists.into()),
        ] {
            values.set(parameter, value.into());
        }
        values
    }
}

/// Returns where a node with these settings publishes data.
fn place(batcher: &BatcherConfig) -> DataChoice {
    let has_no_blobs = batcher.max_blobs == 0 && batcher.data != DataChoice::Celestia;
    if has_no_blobs { DataChoice::Calldata } else { batcher.data }
}

/// Applies the place and the size of batches. The size must not depend on `data` and `max_blobs` of
/// `launch`, which may differ between validators.
fn with_data(launch: BatcherConfig, changed: &ParameterValues) -> BatcherConfig {
    let data = changed.number(Parameter::BatchData).and_then(|it| PLACES.get(it as usize).copied());
    let bytes = changed.number(Parameter::BatchMaxBytes).map(|bytes| bytes as usize);
    if data.is_none() && bytes.is_none() {
        return launch;
    }
    let mut max_data_bytes = bytes.unwrap_or(launch.max_data_bytes);
    if data == Some(DataChoice::Calldata) {
        max_data_bytes = max_data_bytes.min(BatchLimits::default().max_data_bytes);
    }
    // A batch that was cut before the change may be too large for calldata, so blobs stay possible.
    let data = data.unwrap_or_else(|| place(&launch));
    BatcherConfig { data, max_data_bytes, max_blobs: MAX_BLOBS, ..launch }
}

impl NodeConfig {
    /// Returns the settings that follow the chain's parameters, as this configuration has them.
    #[must_use]
    pub const fn adjustable(&self) -> Adjustable {
        Adjustable {
            block_time: self.chain.block_time,
            heartbeat: self.chain.heartbeat,
            timeouts: self.timeouts,
            batcher: self.batcher,
            enforces_lists: false,
            mode: self.mode,
            has_client: self.execution_client.is_some(),
        }
    }

    /// Returns the configuration with which the node runs under changed parameters.
    #[must_use]
    pub fn overlaid(&self, changed: &ParameterValues) -> Self {
        let Adjustable { block_time, heartbeat, timeouts, batcher, .. } =
            self.adjustable().overlaid(changed);
        let mut config = Self { timeouts, batcher, ..self.clone() };
        (config.chain.block_time, config.chain.heartbeat) = (block_time, heartbeat);
        config
    }
}

impl NetworkSettings {
    /// Returns the adjustable settings of a node that has only the network file.
    #[must_use]
    pub fn adjustable(&self) -> Adjustable {
        let (block_time, mode) = (Duration::from_millis(self.block_time_ms), self.mode);
        let batcher = RawBatcher {
            interval_ms: self.batch_interval_ms,
            idle_interval_ms: self.batch_idle_interval_ms,
            max_data_bytes: self.batch_max_data_bytes,
            max_blobs: self.batch_max_blobs,
            data: self.batch_data,
            ..RawBatcher::default()
        };
        // A node reports the problems of these settings when it starts.
        let mut checker = Checker::new(std::path::Path::new(""), None);
        Adjustable {
            block_time,
            heartbeat: Duration::from_millis(self.heartbeat_ms),
            timeouts: checker.consensus(&Default::default(), block_time, mode, false),
            batcher: checker.batcher(&batcher, true, true),
            enforces_lists: false,
            mode,
            has_client: false,
        }
    }
}

#[cfg(test)]
mod tests {
    use ande_batch_codec::MAX_BLOB_DATA_BYTES;
    use ande_primitives::forks::ParameterChange;
    use serde_json::{Value, json};

    use super::*;
    use crate::batcher::RawData;

    fn changed(settings: &NetworkSettings, mut entry: Value) -> Adjustable {
        entry["time"] = json!(0);
        let change = ParameterChange::list(&json!([entry]), 0).unwrap().remove(0);
        settings.adjustable().overlaid(&change.values().unwrap())
    }

    #[test]
    fn every_parameter_outside_the_evm_reaches_its_setting() {
        let entry = json!({
            "blockTimeMs": 500, "heartbeatMs": 7_000, "batchIntervalMs": 30_000,
            "batchIdleIntervalMs": 90_000, "batchMaxBytes": 300_000, "batchData": "celestia",
            "inclusionLists": 1, "time": 0,
        });
        let values = ParameterChange::list(&json!([entry]), 0).unwrap()[0].values().unwrap();
        let adjusted = changed(&NetworkSettings::default(), entry);
        assert_eq!((adjusted.values(), adjusted.batcher.data), (values, DataChoice::Celestia));
        let others = Parameter::ALL.iter().filter(|it| values.get(**it).is_none());
        assert!(others.copied().all(|it| it.is_of_fees() || it == Parameter::GasLimit));
        assert_eq!(*Parameter::BatchMaxBytes.range().end(), MAX_BLOB_DATA_BYTES as u128);
    }

    #[test]
    fn dependent_settings_grow_with_a_change_and_never_shrink() {
        let settings = NetworkSettings {
            block_time_ms: 2_000,
            heartbeat_ms: 3_000,
            batch_idle_interval_ms: Some(90_000),
            ..NetworkSettings::default()
        };
        let of = |entry| {
            let Adjustable { heartbeat, timeouts, batcher, .. } = changed(&settings, entry);
            [heartbeat, timeouts.propose, batcher.idle_interval.unwrap()].map(|it| it.as_secs())
        };
        assert_eq!(of(json!({ "blockTimeMs": 5_000, "batchIntervalMs": 120_000 })), [5, 10, 120]);
        assert_eq!(of(json!({ "blockTimeMs": 200, "batchIntervalMs": 10_000 })), [3, 4, 90]);
    }

    #[test]
    fn the_size_of_batches_is_equal_on_nodes_that_post_differently() {
        let small = NetworkSettings { batch_max_data_bytes: Some(90_000), ..Default::default() };
        let without_blobs =
            NetworkSettings { batch_max_blobs: 0, batch_data: RawData::Calldata, ..small.clone() };
        for (entry, bytes, uses_blobs) in [
            (json!({ "batchData": "blobs" }), 90_000, [true, true]),
            (json!({ "batchData": "calldata", "batchMaxBytes": 500_000 }), 100_000, [false, false]),
            (json!({ "batchMaxBytes": 500_000 }), 500_000, [true, true]),
            (json!({ "batchMaxBytes": 95_000 }), 95_000, [true, false]),
        ] {
            let both = [&small, &without_blobs].map(|it| changed(it, entry.clone()).batcher);
            assert_eq!(both.map(|it| it.max_data_bytes), [bytes; 2], "{entry}");
            assert_eq!(both.map(|it| it.allows_blobs()), uses_blobs, "{entry}");
        }
    }
}
