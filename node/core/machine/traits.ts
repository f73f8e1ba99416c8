/**
 * What a machine, one host's instance of the VM, can do. The protocol and its drivers decide by
 * these traits, and never by the kind of guest.
 */

export interface MachineTraits {
  /** Its running state can be copied to the peer, for Level 3 and live migration. */
  readonly canSnapshot: boolean;
  /** It reads its volumes as it runs. Otherwise it loads them whole at its boot. */
  readonly readsDisk: boolean;
  /** Clients reach it directly, on a leased route. Otherwise they pass through its input log. */
  readonly hasOwnNetwork: boolean;
}

/** A WebAssembly guest. */
export const MODULE_TRAITS: MachineTraits = {
  canSnapshot: true,
  readsDisk: false,
  hasOwnNetwork: false,
};

/** An unmodified program on the mirrored volume. */
export const PROGRAM_TRAITS: MachineTraits = {
  canSnapshot: false,
  readsDisk: true,
  hasOwnNetwork: true,
};

/** A VM image that is replicated by checkpoints. */
export const CHECKPOINT_TRAITS: MachineTraits = {
  canSnapshot: true,
  readsDisk: true,
  hasOwnNetwork: false,
};
