/**
 * Lets one process run both a mutant and the correct program, so that the second run finds the
 * simulator already compiled. A mutated module is bundled twice, behind a facade (plant.ts).
 */
const facades: ((isMutated: boolean) => void)[] = [];

/**
 * Called by each facade with the function that rebinds its exports.
 * @public
 */
export function addFacade(rebind: (isMutated: boolean) => void): void {
  facades.push(rebind);
}

/** A module that copied an export while it loaded keeps the mutated one. */
export async function withoutMutant<Result>(act: () => Promise<Result>): Promise<Result> {
  for (const rebind of facades) rebind(false);
  try {
    return await act();
  } finally {
    for (const rebind of facades) rebind(true);
  }
}
