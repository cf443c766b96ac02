# shellcheck shell=bash
# Stands in for `npm install`: links the binding, and the system's types of Node.js.
mkdir -p node_modules/@types
ln -s "$RAFTCS_SOURCE_DIR" node_modules/raftcs
ln -s "$RAFTCS_NODE_TYPES" node_modules/@types/node
export npm_config_update_notifier=false
