/** A directed graph of dependencies between transactions, and the search for its cycles. */

/**
 * Bits, so that a search can follow any subset of the kinds. `implied` is a ww edge that no read
 * shows, but whose reverse would close a G-single cycle. `rt` is real-time order.
 */
export const EDGE = { ww: 1, wr: 2, rw: 4, implied: 8, rt: 16 } as const;

export interface Edge<Label> {
  readonly from: number;
  readonly to: number;
  readonly kind: number;
  readonly label: Label;
}

export class Graph<Label> {
  readonly #out: Edge<Label>[][];

  constructor(size: number) {
    this.#out = Array.from({ length: size }, () => []);
  }

  addNode(): number {
    return this.#out.push([]) - 1;
  }

  /** Ignores an edge from a node to itself. */
  add(edge: Edge<Label>): void {
    if (edge.from !== edge.to) this.#out[edge.from]?.push(edge);
  }

  /** The edges of the given kinds that lie on a cycle, given the result of `components`. */
  *edgesWithin(components: Int32Array, kinds: number): Generator<Edge<Label>> {
    for (const edges of this.#out) {
      for (const edge of edges) {
        if ((edge.kind & kinds) !== 0 && components[edge.from] === components[edge.to]) yield edge;
      }
    }
  }

  /**
   * Numbers the strongly connected components by Tarjan's algorithm, without recursion. No edge of
   * the given kinds leads to a higher number.
   */
  components(kinds: number): Int32Array {
    const size = this.#out.length;
    const component = new Int32Array(size).fill(-1);
    const visited = new Int32Array(size);
    const open: number[] = [];
    const path: { readonly node: number; next: number; low: number }[] = [];
    let visits = 0;
    let count = 0;
    const visit = (node: number): void => {
      visits += 1;
      visited[node] = visits;
      open.push(node);
      path.push({ node, next: 0, low: visits });
    };
    for (let root = 0; root < size; root += 1) {
      if (visited[root] === 0) visit(root);
      for (let top = path.at(-1); top !== undefined; top = path.at(-1)) {
        const edge = this.#out[top.node]?.[top.next];
        top.next += 1;
        if (edge !== undefined) {
          if ((edge.kind & kinds) === 0 || component[edge.to] !== -1) continue;
          if (visited[edge.to] === 0) visit(edge.to);
          else top.low = Math.min(top.low, visited[edge.to] ?? 0);
          continue;
        }
        path.pop();
        const parent = path.at(-1);
        if (parent !== undefined) parent.low = Math.min(parent.low, top.low);
        if (top.low !== visited[top.node]) continue;
        for (const node of open.splice(open.lastIndexOf(top.node))) component[node] = count;
        count += 1;
      }
    }
    return component;
  }

  /** Breadth-first, the edge by which each node is first reached from `start`. */
  *walk(start: number, follows: (edge: Edge<Label>) => boolean): Generator<Edge<Label>> {
    // A set iterates over the entries that are added meanwhile.
    const reached = new Set([start]);
    for (const node of reached) {
      for (const edge of this.#out[node] ?? []) {
        if (reached.has(edge.to) || !follows(edge)) continue;
        reached.add(edge.to);
        yield edge;
      }
    }
  }

  /** The shortest cycle that starts with `first` and returns over edges that `follows` accepts. */
  cycleThrough(first: Edge<Label>, follows: (edge: Edge<Label>) => boolean): Edge<Label>[] | null {
    const reachedBy = new Map<number, Edge<Label>>();
    for (const edge of this.walk(first.to, follows)) {
      reachedBy.set(edge.to, edge);
      if (edge.to !== first.from) continue;
      const cycle = [edge];
      for (let last = edge; last !== first; cycle.push(last)) {
        last = reachedBy.get(last.from) ?? first;
      }
      return cycle.reverse();
    }
    return null;
  }
}
