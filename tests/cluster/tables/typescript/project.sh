# shellcheck shell=bash
# Stands in for `npm install`: links the binding, and uses the tools that deps.sh installs.
mkdir -p node_modules/@types
ln -s "$RAFTCS_SOURCE_DIR" node_modules/raftcs
ln -s "$RAFTCS_NODE_MODULES/@types/node" node_modules/@types/node
export PATH=$RAFTCS_NODE_MODULES/.bin:$PATH npm_config_update_notifier=false
