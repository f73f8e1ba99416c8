/**
 * The refusals of operator commands that have a standard next step. A host replies with one of
 * these texts, and a client finds the step by the same constant, so that a text can be reworded.
 */
export const REFUSALS = {
  unprotected: "the VM is unprotected: protect it first",
  protectedAlready: "the VM is protected already: use level to change how",
  drained: "this host was drained and its peer may be serving: undrain it first",
  machinesDiffer: "the machines differ: run resolve --keep first",
  splitBrain: "the hosts are in a split brain: run resolve first",
  corruptBlock: "a block is corrupt: use --damaged to boot this copy anyway",
  inconsistentCopy: "the copy is inconsistent: use --damaged to boot it anyway",
  noPeer: "no in-sync peer can take over",
  notReplicating: "the other site is not replicating; --force gives up unshipped writes",
  corruptReplica: "the copy has corrupt blocks that the other site has not sent again",
  /** Follows the name of the host. */
  restartedCopy: "has restarted and its copy may be corrupt: keep the other host, or use --damaged",
} as const;
