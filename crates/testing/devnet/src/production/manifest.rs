//! `rehearsal.json`, which exists once all validators have registered, and the printed summary.

use std::{fs, path::Path};

use ande_client::text::table;
use eyre::{Context as _, Result};
use serde::{Deserialize, Serialize};

use super::{
    layout::{
        KEYS_DIR, L1_CHAIN_ID, L2_CHAIN_ID, Layout, NETWORK_FILE, SAFE_OWNERS, USER, key_file,
    },
    safe::Safe,
};

const FILE: &str = "rehearsal.json";

#[derive(Debug, Serialize, Deserialize)]
pub(super) struct Manifest {
    #[serde(flatten)]
    pub(super) layout: Layout,
    pub(super) safe: Safe,
}

impl Manifest {
    pub(super) fn load(dir: &Path) -> Result<Option<Self>> {
        let file = dir.join(FILE);
        if !file.exists() {
            return Ok(None);
        }
        let read = serde_json::from_str(&ande_util::text_file::read_text(&file)?);
        let mut manifest: Self = read.wrap_err_with(|| format!("{} is corrupt", file.display()))?;
        // The directory may have been moved.
        dir.clone_into(&mut manifest.layout.dir);
        Ok(Some(manifest))
    }

    pub(super) fn save(&self) -> Result<()> {
        Ok(fs::write(self.layout.dir.join(FILE), serde_json::to_string_pretty(self)? + "\n")?)
    }

    pub(super) fn summary(&self) -> String {
        let layout = &self.layout;
        let nodes = layout.validators.iter().chain(&layout.attesters);
        let nodes: Vec<_> =
            nodes.map(|node| vec![node.name.clone(), node.rpc.clone(), node.config()]).collect();
        format!(
            "\nChain {L2_CHAIN_ID} runs on L1 {l1} (chain {L1_CHAIN_ID}). Files are in {dir}.\n\n\
             {nodes}\n\
             Network file  {NETWORK_FILE}\n\
             Safe          {safe}, the timelock's proposer\n\
             Guardian      {guardian}\n\
             Safe owners   {owners} (two must sign)\n\
             User          {user}, with ether on both chains\n\
             Other keys    {KEYS_DIR}/ has the owners of the stake\n\n\
             To rehearse a change, see docs/chain-owners/rehearse.md. Ctrl-C stops all processes.\n",
            l1 = layout.l1_rpc,
            dir = layout.dir.display(),
            nodes = table(&["NODE", "JSON-RPC", "CONFIGURATION"], &nodes),
            safe = self.safe.address,
            guardian =
                self.safe.guardian.map_or(key_file("guardian"), |it| format!("{it}, a Safe")),
            owners = SAFE_OWNERS.map(key_file).join(", "),
            user = key_file(USER),
        )
    }
}
