//! `cargo xtask dist`: an archive and a Debian package of the programs, for machines without Rust.

use std::{
    fs,
    path::{Path, PathBuf},
    process::Command,
};

use eyre::{Context as _, Result, ensure, eyre};

use crate::{
    links,
    steps::{cargo, leave_out, root, step, succeeds, target_dir, timed},
    unit::SERVICES,
    web,
};

const PROGRAMS: [&str; 3] = ["ande-node", "ande-signer", "ande"];
/// Shell, and where Debian looks for what completes its commands.
const COMPLETIONS: [(&str, &str); 3] = [
    ("bash", "usr/share/bash-completion/completions/ande"),
    ("zsh", "usr/share/zsh/vendor-completions/_ande"),
    ("fish", "usr/share/fish/vendor_completions.d/ande.fish"),
];
const DESCRIPTION: &str = "validator-set sequencer for EVM rollups
 Nodes that order the transactions of a rollup, certify every block with a
 quorum of staked validators and post batches to L1, or that keep the chain of
 one operator highly available. Includes a remote signer and the command line
 tool for operators.";

#[derive(Debug, clap::Args)]
pub(crate) struct Options {
    /// Take programs that were built before from this directory instead of building them for release.
    #[arg(long, value_name = "DIR")]
    programs: Option<PathBuf>,
    /// Where the files go.
    #[arg(long, value_name = "DIR", default_value = "target/dist")]
    out: PathBuf,
}

/// Builds the programs, then the archive, and the package where Debian's tools are installed.
///
/// # Errors
/// When a program does not build or a file cannot be written.
pub(crate) fn run(options: &Options) -> Result<()> {
    let programs = match &options.programs {
        Some(dir) => fs::canonicalize(dir).wrap_err_with(|| dir.display().to_string())?,
        None => build()?,
    };
    let out = root().join(&options.out);
    let tree = out.join("tree");
    if tree.exists() {
        fs::remove_dir_all(&tree)?;
    }
    timed("collect programs, manual pages, completions, units and licences", || {
        collect(&programs, &tree)
    })?;
    add_portal(&tree)?;
    let name = format!("ande-{}-{}", env!("CARGO_PKG_VERSION"), architecture());
    let archive = out.join(format!("{name}.tar.gz"));
    step(
        "archive",
        Command::new("tar")
            .args(["--sort=name", "--owner=0", "--group=0", "--numeric-owner", "-czf"])
            .arg(&archive)
            .arg(format!("--transform=s,^[.],{name},"))
            .arg("-C")
            .arg(&tree)
            .arg("."),
    )?;
    println!("{}", archive.display());
    if Command::new("dpkg-deb").arg("--version").output().is_err() {
        println!("    dpkg-deb is not installed: no Debian package");
        return Ok(());
    }
    let package = package(&tree, &out)?;
    println!("{}", package.display());
    Ok(())
}

/// Packages the programs that the tests run, installs the package into an empty root and runs a network
/// there.
///
/// # Errors
/// What went wrong in the package or the network.
pub(crate) fn check() -> Result<()> {
    if !succeeds("unshare", &["--mount", "--net", "--pid", "--fork", "true"])
        || !succeeds("dpkg-deb", &["--version"])
    {
        leave_out("without namespaces or dpkg the package is not tried");
        return Ok(());
    }
    let out = root().join(target_dir()).join("dist-check");
    run(&Options { programs: Some(root().join(target_dir()).join("debug")), out: out.clone() })?;
    let package = format!("ande_{}_{}.deb", env!("CARGO_PKG_VERSION"), debian_architecture());
    let package = out.join(package);
    step(
        "install the package in an empty root",
        Command::new(root().join("deploy/try-package.sh")).arg(&package),
    )?;
    if !succeeds("systemd-nspawn", &["--version"]) {
        leave_out("without systemd-nspawn the units are not started");
        return Ok(());
    }
    step(
        "run the node and the signer with the shipped units, under systemd",
        Command::new(root().join("deploy/try-unit.sh")).arg(&package),
    )
}

fn build() -> Result<PathBuf> {
    let mut build = cargo();
    build.args(["build", "--release", "--locked", "--features", "packaged"]);
    for program in ["ande-node", "ande-signer", "ande-cli"] {
        build.args(["--package", program]);
    }
    step("build for release (a first build takes several minutes)", &mut build)?;
    Ok(root().join(target_dir()).join("release"))
}

/// Everything where a package puts it.
fn collect(programs: &Path, tree: &Path) -> Result<()> {
    for program in PROGRAMS {
        let to = place(tree, &format!("usr/bin/{program}"))?;
        run_quietly(Command::new("strip").arg("-o").arg(&to).arg(programs.join(program)))?;
    }
    let ande = tree.join("usr/bin/ande");
    let manual = tree.join("usr/share/man/man1");
    run_quietly(Command::new(&ande).args(["man", "--dir"]).arg(&manual))?;
    for page in fs::read_dir(&manual)? {
        run_quietly(Command::new("gzip").args(["-9n"]).arg(page?.path()))?;
    }
    for (shell, file) in COMPLETIONS {
        let text = run_quietly(Command::new(&ande).args(["completions", shell]))?;
        fs::write(place(tree, file)?, text)?;
    }
    let from = root();
    for service in SERVICES {
        let unit = format!("{service}.service");
        let to = place(tree, &format!("usr/lib/systemd/system/{unit}"))?;
        fs::copy(from.join("deploy/systemd").join(&unit), to).wrap_err(unit)?;
    }
    for (file, to) in [
        ("deploy/systemd/follower.conf", "usr/share/doc/ande/follower.conf"),
        ("LICENSE-MIT", "usr/share/doc/ande/LICENSE-MIT"),
        ("LICENSE-APACHE", "usr/share/doc/ande/LICENSE-APACHE"),
    ] {
        fs::copy(from.join(file), place(tree, to)?).wrap_err_with(|| file.to_owned())?;
    }
    for (page, text) in links::pages()? {
        fs::write(place(tree, &format!("usr/share/doc/ande/{page}"))?, text)?;
    }
    let licence = "ANDE is licensed under the MIT licence or the Apache License 2.0, at your choice.\n\
                   Both texts are beside this file.\n";
    fs::write(place(tree, "usr/share/doc/ande/copyright")?, licence)?;
    Ok(())
}

/// Adds the portal. Only this part of the package needs Node.js, so it is optional.
fn add_portal(tree: &Path) -> Result<()> {
    if !succeeds("npm", &["--version"]) {
        println!("    Node.js is not installed: the package has no portal");
        return Ok(());
    }
    for file in fs::read_dir(web::portal()?)? {
        let file = file?;
        let name = file.file_name();
        fs::copy(file.path(), place(tree, &format!("usr/share/ande/portal/{}", name.display()))?)?;
    }
    Ok(())
}

fn package(tree: &Path, out: &Path) -> Result<PathBuf> {
    let version = env!("CARGO_PKG_VERSION");
    let architecture = debian_architecture();
    let control = format!(
        "Package: ande\nVersion: {version}\nArchitecture: {architecture}\nSection: net\nPriority: optional\n\
         Maintainer: The ANDE engineers <ande@localhost>\nDepends: {}, ca-certificates\n\
         Suggests: haproxy, prometheus\nDescription: {DESCRIPTION}\n",
        libraries(tree, out)?,
    );
    fs::write(place(tree, "DEBIAN/control")?, control)?;
    let file = out.join(format!("ande_{version}_{architecture}.deb"));
    step(
        "Debian package",
        Command::new("dpkg-deb")
            .args(["--root-owner-group", "-Zgzip", "--build"])
            .arg(tree)
            .arg(&file),
    )?;
    fs::remove_dir_all(tree.join("DEBIAN"))?;
    Ok(file)
}

/// Packages with the libraries that the programs are linked to, in the versions that they need.
fn libraries(tree: &Path, out: &Path) -> Result<String> {
    // The tool wants to be run in the sources of a package.
    let sources = out.join("sources");
    fs::create_dir_all(sources.join("debian"))?;
    fs::write(
        sources.join("debian/control"),
        "Source: ande\n\nPackage: ande\nArchitecture: any\n",
    )?;
    let mut command = Command::new("dpkg-shlibdeps");
    command.arg("-O").current_dir(&sources);
    for program in PROGRAMS {
        command.arg(tree.join("usr/bin").join(program));
    }
    let said = run_quietly(&mut command)?;
    fs::remove_dir_all(&sources)?;
    said.trim()
        .strip_prefix("shlibs:Depends=")
        .map(str::to_owned)
        .ok_or_else(|| eyre!("dpkg-shlibdeps said {said:?}"))
}

/// Path below `tree`, whose directory is made.
fn place(tree: &Path, file: &str) -> Result<PathBuf> {
    let path = tree.join(file);
    if let Some(dir) = path.parent() {
        fs::create_dir_all(dir).wrap_err_with(|| dir.display().to_string())?;
    }
    Ok(path)
}

/// What a program printed; what it complained of is the error.
fn run_quietly(command: &mut Command) -> Result<String> {
    let output =
        command.output().wrap_err_with(|| format!("cannot run {:?}", command.get_program()))?;
    let complaint = String::from_utf8_lossy(&output.stderr);
    ensure!(output.status.success(), "{command:?} ended with {}: {complaint}", output.status);
    Ok(String::from_utf8_lossy(&output.stdout).into_owned())
}

fn architecture() -> String {
    format!("{}-{}", std::env::consts::OS, std::env::consts::ARCH)
}

fn debian_architecture() -> &'static str {
    match std::env::consts::ARCH {
        "x86_64" => "amd64",
        "aarch64" => "arm64",
        other => other,
    }
}
