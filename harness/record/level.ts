/**
 * Verdicts, summaries, sweeps and a cluster's status store level 0 for a system that runs no
 * Faultline VM. Code that has the system or its rig asks for the capability `vm` instead.
 */
export function isExternal(stored: { readonly level: number | null }): boolean {
  return stored.level === 0;
}
