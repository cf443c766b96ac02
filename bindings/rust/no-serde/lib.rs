//! A placeholder that is compiled only if the feature is switched on in the binding's own folder.

compile_error!(
    "enable the feature `serde` from a package that depends on raftcs, as \
     tests/cluster/tables/rust/serde does, or remove the patch from the binding's Cargo.toml"
);
