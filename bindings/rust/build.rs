// build.rs: tells the linker where libraftcs is: in RAFTCS_LIB_DIR, or where pkg-config says.

use std::env;
use std::process::Command;

/// 63 for "rustc 1.63.0".
fn compiler_minor() -> Option<u32> {
    let output = Command::new(env::var_os("RUSTC")?).arg("--version").output().ok()?;
    String::from_utf8_lossy(&output.stdout).split('.').nth(1)?.parse().ok()
}

fn main() {
    let minor = compiler_minor().unwrap_or(0);
    // See src/sql/params.rs and src/tables/traceback.rs.
    for (name, last_minor) in [("awaits_keep_arguments", 74), ("lacks_backtraces", 64)] {
        if minor <= last_minor {
            println!("cargo:rustc-cfg={name}");
        } else if minor >= 80 {
            println!("cargo:rustc-check-cfg=cfg({name})");
        }
    }
    for name in ["RAFTCS_LIB_DIR", "PKG_CONFIG", "PKG_CONFIG_PATH"] {
        println!("cargo:rerun-if-env-changed={}", name);
    }
    println!("cargo:rerun-if-changed=build.rs");
    if let Ok(folder) = env::var("RAFTCS_LIB_DIR") {
        println!("cargo:rustc-link-search=native={}", folder);
        return;
    }
    let program = env::var("PKG_CONFIG").unwrap_or_else(|_| "pkg-config".into());
    match Command::new(&program).args(["--libs-only-L", "raftcs"]).output() {
        Ok(found) if found.status.success() => {
            for flag in String::from_utf8_lossy(&found.stdout).split_whitespace() {
                let folder = flag.trim_start_matches("-L");
                println!("cargo:rustc-link-search=native={}", folder);
            }
        }
        _ => println!(
            "cargo:warning={} does not know raftcs; is it installed? RAFTCS_LIB_DIR may name the \
             folder of libraftcs.so",
            program
        ),
    }
}
