/** A VM's RAM: the linear memory of its WebAssembly guest, with bounds-checked access. */
import { GuestFault } from "./guest-fault.ts";

/** The WebAssembly page size. */
export const PAGE_BYTES = 64 * 1024;

export type GuestMemory = Readonly<ReturnType<typeof createGuestMemory>>;

/**
 * Creates fixed-size memory. The machine's specification sets the size, and the guest cannot grow
 * it.
 */
export function createGuestMemory(pages: number) {
  const memory = new WebAssembly.Memory({ initial: pages, maximum: pages });
  let view = new Uint8Array(memory.buffer);

  function all(): Uint8Array {
    // A `memory.grow` by 0 pages succeeds, and detaches the buffer.
    if (view.length === 0) view = new Uint8Array(memory.buffer);
    return view;
  }

  return {
    pages,
    memory,
    all,
    /**
     * A view, valid until the guest runs again.
     *
     * @throws GuestFault when the range leaves the memory
     */
    range(pointer: number, length: number): Uint8Array {
      const bytes = all();
      const from = pointer >>> 0;
      const size = length >>> 0;
      if (from + size <= bytes.length) return bytes.subarray(from, from + size);
      throw new GuestFault(`${size} bytes at ${from} leave a memory of ${bytes.length} bytes`);
    },
  };
}

export const ZERO_PAGE = new Uint8Array(PAGE_BYTES);
export const isZeroPage = (page: Uint8Array): boolean => Buffer.compare(page, ZERO_PAGE) === 0;
