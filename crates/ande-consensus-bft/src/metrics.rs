//! The engine library's metrics.

use std::{collections::BTreeMap, fmt};

/// How the names of the network's two gossipsubs begin.
const GOSSIP: &str = "malachitebft_network_gossipsub_";
const ANONYMOUS_GOSSIP: &str = "malachitebft_network_anonymous_gossipsub_";

/// All metric families of the engine in the Prometheus text format, without the end marker, so
/// that it can be joined with another export. The registry is global to the process; the label
/// `moniker` tells engines apart.
#[must_use]
pub fn export_metrics() -> String {
    let mut export = PlainLabels::default();
    malachitebft_metrics::export(&mut export);
    let mut text = export.text;
    text.truncate(text.trim_end().strip_suffix("# EOF").map_or(text.len(), str::len));
    as_one_gossip(&text)
}

/// Adds the counters of anonymous gossip to those of signed gossip, where the first release counts votes. Its other
/// metrics are left out.
fn as_one_gossip(text: &str) -> String {
    let mut sums = BTreeMap::<_, u64>::new();
    for (series, count) in text.lines().filter_map(gossip_counter) {
        *sums.entry(series).or_default() += count;
    }
    let mut joined = String::with_capacity(text.len());
    for line in text.lines().filter(|line| gossip_counter(line).is_none()) {
        let name = line.split(' ').nth(if line.starts_with('#') { 2 } else { 0 }).unwrap_or(line);
        if !name.starts_with(ANONYMOUS_GOSSIP) {
            joined.extend([line, "\n"]);
        }
        if let Some(family) = name.strip_prefix(GOSSIP).filter(|_| line.starts_with("# TYPE")) {
            for ((_, labels), sum) in sums.extract_if(.., |(of, _), _| *of == family) {
                joined += &format!("{name}_total{{{labels} {sum}\n");
            }
        }
    }
    joined
}

/// Family and labels of a line, and its count.
fn gossip_counter(line: &str) -> Option<((&str, &str), u64)> {
    let line = line.strip_prefix(GOSSIP).or_else(|| line.strip_prefix(ANONYMOUS_GOSSIP))?;
    let (series, count) = line.rsplit_once(' ')?;
    let (name, labels) = series.split_once('{')?;
    Some(((name.strip_suffix("_total")?, labels), count.parse().ok()?))
}

/// The library writes values of labels as they are, and a peer chooses some: topics, its name. It writes such a
/// text in one piece, after the piece `="`.
#[derive(Default)]
struct PlainLabels {
    text: String,
    is_value: bool,
}

impl fmt::Write for PlainLabels {
    fn write_str(&mut self, piece: &str) -> fmt::Result {
        if std::mem::take(&mut self.is_value) {
            let is_plain = |c: char| !c.is_control() && !matches!(c, '"' | '\\' | '#' | '}');
            self.text.extend(piece.chars().take(256).map(|c| if is_plain(c) { c } else { '?' }));
        } else {
            self.is_value = piece == "=\"";
            self.text.push_str(piece);
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use malachitebft_metrics::{
        SharedRegistry,
        prometheus::metrics::{counter::Counter, family::Family},
    };

    use super::*;

    #[test]
    fn both_gossipsubs_are_shown_as_one() {
        let families = |start: &str, counts: &[(&str, u8)], peers: u8| {
            let line =
                |(topic, count): &_| format!("{start}sent_total{{hash=\"{topic}\"}} {count}\n");
            let counts: String = counts.iter().map(line).collect();
            format!(
                "# HELP {start}sent Any.\n# TYPE {start}sent counter\n{counts}\
                 # TYPE {start}peers gauge\n{start}peers{{hash=\"b\"}} {peers}\n"
            )
        };
        let signed = families(GOSSIP, &[("a", 1), ("b", 2)], 3);
        let anonymous = families(ANONYMOUS_GOSSIP, &[("b", 10), ("c d", 20)], 4);
        assert_eq!(
            as_one_gossip(&(signed + &anonymous + "other 5\n")),
            families(GOSSIP, &[("a", 1), ("b", 12), ("c d", 20)], 3) + "other 5\n"
        );
    }

    #[test]
    fn a_topic_of_a_peer_stays_in_its_label() {
        let topics = Family::<[(&str, &str); 1], Counter>::default();
        SharedRegistry::global()
            .with_prefix("heard", |registry| registry.register("topics", "Any", topics.clone()));
        for topic in ["\"} 1\nforged 1", "=\"", ""] {
            topics.get_or_create(&[("topic", topic)]).inc();
        }
        let text = export_metrics();
        for shown in ["?? 1?forged 1", "=?", ""] {
            let line = format!("heard_topics_total{{topic=\"{shown}\"}} 1");
            assert!(text.lines().any(|it| it == line), "{line} in {text}");
        }
    }
}
