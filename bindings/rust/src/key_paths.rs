//! Makes the paths of key files absolute, for companions that open after a chdir.

use std::env;
use std::path::Path;

pub(crate) fn absolute_key_list(list: &str) -> String {
    let items = list.split(',').map(|item| absolute(item.trim()).unwrap_or_else(|| item.into()));
    items.collect::<Vec<_>>().join(",")
}

/// An item that is no file is a key. A list cannot hold a path with a comma.
fn absolute(name: &str) -> Option<String> {
    let path = env::current_dir().ok()?.join(name).into_os_string().into_string().ok()?;
    Some(path).filter(|path| !name.is_empty() && Path::new(path).exists() && !path.contains(','))
}

#[test]
fn key_files_become_absolute() {
    let file = env::current_dir().unwrap().join("Cargo.toml");
    assert_eq!(absolute_key_list("literal, Cargo.toml"), format!("literal,{}", file.display()));
}
