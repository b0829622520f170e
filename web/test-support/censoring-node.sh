#!/bin/sh
# A node whose proposals leave out the senders whose address begins with 0xce. `ande devnet` does not
# pass ANDE_ variables on to its nodes, so the tests name this script in ANDE_NODE_BIN.
ANDE_FAILPOINT=censor-senders:corrupt exec "$DEVNET_NODE" "$@"
