//! Installs the programs that test the Helm chart. Debian has no package of the API server or Helm.

use std::{env::consts, process::Command};

use eyre::Result;

use crate::{
    setup::installed,
    steps::{leave_out, root, step, target_dir},
};

/// The start of the names of the chart's tests.
const TESTS: &str = "kubernetes::";
const PROGRAMS: [&str; 5] =
    ["etcd", "kube-apiserver", "kube-controller-manager", "kubectl", "helm"];
/// conda-forge's packages of [`PROGRAMS`].
const PACKAGES: [&str; 4] =
    ["etcd=3.4", "kubernetes-server=1.34", "kubernetes-client=1.34", "kubernetes-helm=4.2"];

/// Installs the programs into the target directory, where the tests look for them. If that is not
/// possible on this machine, reports the check as left out and returns the tests to skip.
///
/// # Errors
/// The installation fails.
pub(crate) fn prepare() -> Result<Option<&'static str>> {
    let prefix = root().join(target_dir()).join("kubernetes");
    let is_there = |name: &str| prefix.join("bin").join(name).is_file() || installed(name);
    if PROGRAMS.into_iter().all(is_there) {
        return Ok(None);
    }
    let reason = if !installed("micromamba") {
        "micromamba is not installed"
    } else if (consts::OS, consts::ARCH) != ("linux", "x86_64") {
        "Kubernetes is installed only on x86-64 Linux"
    } else {
        let mut create = Command::new("micromamba");
        create.args(["create", "--yes", "--quiet", "--override-channels", "-c", "conda-forge"]);
        create.arg("--prefix").arg(&prefix).args(PACKAGES);
        step("install Kubernetes, etcd and Helm (conda-forge)", &mut create)?;
        return Ok(None);
    };
    leave_out(&format!("{reason}: the tests of the Helm chart are left out"));
    Ok(Some(TESTS))
}
