//! Consistency checks of the alert, rule and dashboard definitions.

use std::collections::BTreeSet;

use ande_util::telemetry::METRICS;

use crate::{
    RECORDINGS,
    alerts::all,
    dashboards::DASHBOARDS,
    healthy::LOOKALIKES,
    names::{faults as name_faults, shown, table_name},
};

/// Returns one message per inconsistency.
pub(crate) fn faults() -> Vec<String> {
    let mut faults = Vec::new();
    let mut names = BTreeSet::new();
    for rule in RECORDINGS {
        faults.extend(name_faults(rule.expr).into_iter().map(|f| format!("{}: {f}", rule.name)));
        if !names.insert(rule.name) {
            faults.push(format!("{} is recorded twice", rule.name));
        }
    }
    for alert in all() {
        let name = alert.name;
        let mut fault = |text: String| faults.push(format!("{name}: {text}"));
        name_faults(alert.expr).into_iter().for_each(&mut fault);
        if !names.insert(name) {
            fault("is defined twice".into());
        }
        for other in alert.hides.iter().chain(alert.cases.iter().flat_map(|case| case.also)) {
            if !is_alert(other) {
                fault(format!("there is no alert {other}"));
            }
        }
        if alert.act.is_empty() || alert.cases.is_empty() {
            fault("has no runbook steps or no test".into());
        }
        for text in alert.look.iter().chain(alert.act).chain([&alert.meaning]) {
            text_faults(text).into_iter().for_each(&mut fault);
        }
        for case in alert.cases {
            if case.at.strip_suffix('m').is_none_or(|at| at.parse::<usize>().is_err()) {
                fault("the `at` time of a test is not a whole number of minutes".into());
            }
            if case.fires.is_empty() {
                fault("a test expects no alert".into());
            }
            for (series, _) in case.set {
                name_faults(series).into_iter().for_each(&mut fault);
            }
        }
    }
    for (name, _) in LOOKALIKES.iter().filter(|(name, _)| !is_alert(name)) {
        faults.push(format!("a test names {name}, which is not an alert"));
    }
    let mut on_panels = BTreeSet::new();
    for dashboard in DASHBOARDS {
        for panel in dashboard.rows.iter().flat_map(|row| row.panels) {
            for target in panel.targets {
                let place = format!("{} / {}", dashboard.title, panel.title);
                faults.extend(
                    name_faults(target.expr).into_iter().map(|fault| format!("{place}: {fault}")),
                );
                on_panels.extend(shown(target.expr));
            }
        }
    }
    for metric in METRICS.iter().filter(|metric| !on_panels.contains(metric.name)) {
        faults.push(format!("{} is not shown on any panel", metric.name));
    }
    faults
}

fn is_alert(name: &str) -> bool {
    all().any(|alert| alert.name == name)
}

/// Checks the names of metrics and alerts in a runbook's prose, and the queries in its commands.
fn text_faults(text: &str) -> Vec<String> {
    let mut faults = Vec::new();
    for word in text.split(|c: char| !(c.is_ascii_alphanumeric() || c == '_' || c == ':')) {
        let ours = ["ande_", "l2_"].iter().any(|prefix| word.starts_with(prefix));
        let recorded = word.starts_with("ande:");
        let known = table_name(word).is_some() || RECORDINGS.iter().any(|rule| rule.name == word);
        if (ours || recorded) && !known {
            faults.push(format!("`{word}` is not a known metric"));
        }
        if word.starts_with("Ande") && !is_alert(word) {
            faults.push(format!("there is no alert {word}"));
        }
    }
    if let Some((_, query)) = text.split_once("promtool query instant $PROM '") {
        faults.extend(name_faults(query.trim_end_matches('\'')));
    }
    faults
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn definitions_are_consistent() {
        assert_eq!(faults(), Vec::<String>::new());
    }

    #[test]
    fn texts_of_runbooks_are_checked() {
        assert!(text_faults("see `ande_l1_up` and ande:chain_height:max").is_empty());
        assert_eq!(text_faults("see ande_l1_upp").len(), 1);
        assert_eq!(text_faults("see AndeNodeDown and AndeNodeGone").len(), 1);
        assert_eq!(text_faults("promtool query instant $PROM 'sum(nothing)'").len(), 1);
    }

    #[test]
    fn alerts_are_few_and_each_has_a_runbook() {
        assert!(all().count() <= 40, "merge or delete an alert before adding one");
        let files = crate::files().unwrap();
        for alert in all() {
            assert!(files.contains_key(&format!("docs/runbooks/{}.md", alert.name)));
        }
    }
}
