//! `ande devnet`: a local network until Ctrl-C.

mod live;
mod options;

use std::{
    collections::HashMap,
    time::{Duration, Instant},
};

use eyre::{Result, bail};

use self::live::LiveView;
pub use self::{live::Voice, options::Options};
use ande_client::interrupts::Interrupts;

use crate::{
    cluster::Cluster,
    load::{LOAD_SENDERS, Load, LoadPlan},
};

const RESTART_DELAY: Duration = Duration::from_secs(3);
/// Exit codes of a node after which a restart cannot help: configuration and key errors.
const FATAL_EXIT_CODES: [i32; 2] = [78, 77];

/// Runs the network that `options` describe until an interrupt or `--exit-after`, then stops it.
/// With [`Voice::Error`], progress goes to standard error, and standard output gets only
/// `devnet.json`, once the network is healthy.
///
/// # Errors
/// The network does not start or does not stay healthy.
pub async fn operate(options: &Options, voice: Voice) -> Result<()> {
    let mut interrupts = Interrupts::new()?;
    let start = Instant::now();
    let say = |text: &str| voice.line(&format!("{:>6.1}s  {text}", start.elapsed().as_secs_f64()));
    let config = options.cluster()?;
    let mut cluster = tokio::select! {
        cluster = Cluster::start(config, &say) => cluster?,
        // Dropping the half-started cluster kills what it started.
        () = interrupts.next() => bail!("interrupted"),
    };
    let outcome = tokio::select! {
        outcome = watch(options, &mut cluster, voice, &say) => outcome,
        () = interrupts.next() => Ok(()),
    };
    if let Err(error) = &outcome {
        eprintln!("error: {error:#}");
    }
    voice.line("\nstopping (Ctrl-C again to kill)");
    let stopped = tokio::select! {
        stopped = cluster.stop() => stopped,
        () = interrupts.next() => Ok(()),
    };
    drop(cluster);
    voice.line("stopped; the chain continues with the same --dir");
    if outcome.is_err() {
        bail!("the network did not stay healthy");
    }
    stopped
}

async fn watch(
    options: &Options,
    cluster: &mut Cluster,
    voice: Voice,
    say: &dyn Fn(&str),
) -> Result<()> {
    cluster.wait_healthy(say).await?;
    let manifest = cluster.write_manifest()?;
    say(&format!("healthy; wrote {}", manifest.display()));
    match voice {
        Voice::Output => print!("{}", cluster.welcome().await?),
        Voice::Error => println!("{}", std::fs::read_to_string(&manifest)?.trim_end()),
    }

    let load = match options.load {
        Some(per_second) => Some(Load::start(LoadPlan {
            wallets: cluster.wallets(LOAD_SENDERS).await?,
            endpoints: cluster.public_endpoints(),
            per_second,
            answer_limit: Duration::from_secs(3),
            give_up: Duration::from_secs(30),
        })?),
        None => None,
    };
    let until = options.exit_after.map(|after| Instant::now() + after);
    let mut view = LiveView::new(voice);
    let mut down: HashMap<usize, Instant> = HashMap::new();
    loop {
        view.refresh(cluster, load.as_ref().map(Load::counts)).await;
        restart_ended_nodes(cluster, &mut view, &mut down)?;
        if until.is_some_and(|until| Instant::now() >= until) {
            break;
        }
        tokio::time::sleep(view.interval()).await;
    }
    if let Some(load) = load {
        let report = load.finish().await?;
        voice.line(&format!(
            "load: {} acknowledged, {} rejected, {} without response",
            report.acknowledged.len(),
            report.refused.len(),
            report.unanswered.len()
        ));
    }
    Ok(())
}

/// Restarts exited nodes and attesters after a delay, as a service manager would.
fn restart_ended_nodes(
    cluster: &mut Cluster,
    view: &mut LiveView,
    down: &mut HashMap<usize, Instant>,
) -> Result<()> {
    let nodes = cluster.nodes().len();
    for index in 0..nodes + cluster.attesters().len() {
        let attester = index.checked_sub(nodes);
        let node = match attester {
            Some(attester) => cluster.attester_mut(attester)?,
            None => cluster.node_mut(index)?,
        };
        let name = node.name().to_owned();
        let Some(process) = node.process() else { continue };
        let Some(status) = process.try_wait() else { continue };
        if status.code().is_some_and(|code| FATAL_EXIT_CODES.contains(&code)) {
            bail!("{name} ended with {status}:\n{}", process.log_tail(10));
        }
        let since = *down.entry(index).or_insert_with(|| {
            view.say(&format!("{name} ended with {status}; restart in {RESTART_DELAY:?}"));
            Instant::now()
        });
        if since.elapsed() >= RESTART_DELAY {
            match attester {
                Some(attester) => cluster.start_attester(attester)?,
                None => cluster.start_node(index)?,
            }
            down.remove(&index);
            cluster.write_manifest()?;
            view.say(&format!("{name} restarted"));
        }
    }
    Ok(())
}
