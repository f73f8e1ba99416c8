/**
 * An invalid call from a WebAssembly guest to its host, such as a read of a block that does not
 * exist. The imported function throws it through the guest, and the VM stops as after a trap.
 */
export class GuestFault extends Error {
  override readonly name = "GuestFault";
}
