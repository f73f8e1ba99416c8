/** A trie of all lists that were read. Lists that grow by appending share their prefixes. */

import type { Micros } from "../../record/types.ts";

interface ListElement {
  readonly id: number;
  /** End of the first read that returned it. */
  readonly firstSeen: Micros;
}

export type ListTrie = ReturnType<typeof createListTrie>;

const NONE = -1;

/** Creates an empty trie. Nodes are numbers, and the empty list is node 0. */
export function createListTrie() {
  const elements = new Map<string, ListElement>();
  const texts: string[] = [""];
  const ids: number[] = [NONE];
  const firstChild: number[] = [NONE];
  const sibling: number[] = [NONE];
  const roots: number[] = [0];

  function addChild(node: number, text: string, endedAt: Micros): number {
    let element = elements.get(text);
    if (element === undefined) {
      element = { id: elements.size, firstSeen: endedAt };
      elements.set(text, element);
    }
    const fresh = texts.length;
    texts.push(text);
    ids.push(element.id);
    roots.push(node === 0 ? fresh : (roots[node] ?? 0));
    firstChild.push(NONE);
    sibling.push(firstChild[node] ?? NONE);
    firstChild[node] = fresh;
    return fresh;
  }

  return {
    /** Returns the list's node, and creates it if needed. Add lists in order of `endedAt`. */
    add(list: readonly string[], endedAt: Micros): number {
      let node = 0;
      for (const text of list) {
        // Siblings are few: comparing texts is cheaper than hashing them.
        let child = firstChild[node] ?? NONE;
        while (child !== NONE && texts[child] !== text) child = sibling[child] ?? NONE;
        node = child === NONE ? addChild(node, text, endedAt) : child;
      }
      return node;
    },
    /** Undefined if no list that was read contains the element. */
    element: (text: string) => elements.get(text),
    /** In the order of their ids. */
    elements: () => [...elements.keys()],
    /** Id of the node's last element. */
    elementAt: (node: number) => ids[node] ?? NONE,
    /** The node of the list's first element; the node itself if it is empty or not a list. */
    rootOf: (node: number) => roots[node] ?? node,
    /** The node of the list with this element appended; −1 if no read has that prefix. */
    child(node: number, element: number): number {
      if (node < 0) return NONE;
      let child = firstChild[node] ?? NONE;
      while (child !== NONE && ids[child] !== element) child = sibling[child] ?? NONE;
      return child;
    },
  };
}
