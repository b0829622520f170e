//! The chart's objects for the Prometheus Operator, which does not run here.

use std::fs;

use ande_client::wait::wait_until;
use ande_monitoring::{ALERTS, RECORDINGS};
use eyre::{Result, ensure};
use reqwest::Method;
use serde_json::json;

use super::{Cluster, LIMIT, control_plane::Api, list, text};

const GROUP: &str = "monitoring.coreos.com";

/// Lets the API server store the operator's kinds, without their schemas.
pub(super) async fn define_kinds(api: &Api) -> Result<()> {
    for (kind, version) in
        [("PrometheusRule", "v1"), ("PodMonitor", "v1"), ("ScrapeConfig", "v1alpha1")]
    {
        let plural = kind.to_lowercase() + "s";
        let schema = json!({"type": "object", "x-kubernetes-preserve-unknown-fields": true});
        let definition = json!({
            "metadata": {"name": format!("{plural}.{GROUP}")},
            "spec": {
                "group": GROUP, "scope": "Namespaced", "names": {"kind": kind, "plural": plural},
                "versions": [{
                    "name": version, "served": true, "storage": true,
                    "schema": {"openAPIV3Schema": schema},
                }],
            },
        });
        let definitions = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions";
        api.send(Method::POST, definitions, &definition).await?;
        wait_until(&format!("{kind} is served"), LIMIT, async || {
            Ok(api.get(&format!("/apis/{GROUP}/{version}/{plural}")).await.ok())
        })
        .await?;
    }
    Ok(())
}

/// Checks that the release has all rules, and that its targets are the nodes that HAProxy knows.
pub(super) async fn check(cluster: &mut Cluster, haproxy: &str) -> Result<()> {
    let path = format!("/apis/{GROUP}/v1/namespaces/ande/prometheusrules/ande");
    let rules = cluster.api.get(&path).await?;
    fs::write(cluster.shell.dir.join("rules.json"), rules["spec"].to_string())?;
    let said = cluster.shell.run("promtool check rules rules.json", &[]).await?;
    let count = RECORDINGS.len() + ALERTS.iter().map(|(_, alerts)| alerts.len()).sum::<usize>();
    ensure!(said.contains(&format!(" {count} rules found")), "{said}");

    let http = cluster.kubelet.http.clone();
    let metrics =
        async |at: String| http.get(format!("http://{at}/metrics")).send().await?.text().await;
    let servers = metrics(format!("{}:8404", cluster.kubelet.address(haproxy))).await?;
    let path = format!("/apis/{GROUP}/v1alpha1/namespaces/ande/scrapeconfigs/ande-nodes");
    let scrape = cluster.api.get(&path).await?;
    let targets = list(&scrape["spec"]["staticConfigs"]);
    ensure!(targets.len() == 5, "{scrape}");
    for target in targets {
        let (labels, at) = (&target["labels"], text(&target["targets"][0]));
        let metrics = metrics(cluster.kubelet.resolve(at)?).await?;
        let votes = metrics.contains("\nande_consensus_is_validator 1");
        ensure!(
            labels["job"] == "sequencer" && votes == (labels["role"] != "follower"),
            "{target}"
        );
        ensure!(servers.contains(&format!("server={}", labels["instance"])), "{target}");
    }
    Ok(())
}
