/** Reads the protection level from stored documents: 1 (restart), 2 (mirror) or 3 (lockstep). */

/**
 * The protection level in a verdict, summary, sweep or cluster status. These formats store 0 for a
 * system that has no levels, such as etcd or a compose file.
 *
 * @returns null for such a system
 */
export function protectionLevelOf(stored: { readonly level: number | null }): number | null {
  return stored.level === 0 ? null : stored.level;
}
