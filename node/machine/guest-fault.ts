/**
 * An invalid request from the guest. An import throws it through the guest, killing the machine.
 */
export class GuestFault extends Error {
  override readonly name = "GuestFault";
}
