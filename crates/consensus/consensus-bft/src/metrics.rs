//! The engine library's metrics.

use std::fmt;

/// All metric families of the engine in the Prometheus text format, without the end marker, so
/// that it can be joined with another export. The registry is global to the process; the label
/// `moniker` tells engines apart.
#[must_use]
pub fn export_metrics() -> String {
    let mut export = PlainLabels::default();
    malachitebft_metrics::export(&mut export);
    let mut text = export.text;
    text.truncate(text.trim_end().strip_suffix("# EOF").map_or(text.len(), str::len));
    text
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
