/** A minimum-cost flow by successive shortest paths, for assignments with several goals (shard-placement.ts). Pure. */

export interface Edge {
  readonly from: number;
  readonly to: number;
  readonly capacity: number;
  /** The cost of the first unit. */
  readonly cost: number;
  /** Each further unit costs this much more than the one before, which spreads the flow over similar edges. */
  readonly slope: number;
  flow: number;
}

export class MinCostFlow {
  /** The edges that begin or end at each vertex. */
  private readonly incident: Edge[][] = [];
  readonly sink = this.addVertex();

  addVertex(): number {
    return this.incident.push([]) - 1;
  }

  addEdge(from: number, to: number, { capacity = Infinity, cost = 0, slope = 0 }): Readonly<Edge> {
    const edge = { from, to, capacity, cost, slope, flow: 0 };
    this.incident[from].push(edge);
    this.incident[to].push(edge);
    return edge;
  }

  /** Adds one unit from a vertex to the sink. Earlier units are rerouted so that the total cost stays minimal. */
  send(source: number): void {
    const arrivals = this.shortestPathsFrom(source);
    for (let vertex = this.sink; vertex !== source;) {
      const edge = arrivals.get(vertex);
      if (edge === undefined) throw new Error('flow network: no path to the sink has capacity left');
      const isForward = edge.to === vertex;
      edge.flow += isForward ? 1 : -1;
      vertex = isForward ? edge.from : edge.to;
    }
  }

  /** The last edge of the path to each vertex. Uses Bellman-Ford, because taking a unit back has a negative cost. */
  private shortestPathsFrom(source: number): Map<number, Edge> {
    const distances = this.incident.map((_, vertex) => (vertex === source ? 0 : Infinity));
    const arrivals = new Map<number, Edge>();
    const pending = new Set([source]);
    for (const vertex of pending) {
      pending.delete(vertex);
      for (const edge of this.incident[vertex]) {
        const { from, to, capacity, cost, slope, flow } = edge;
        const isForward = from === vertex;
        if (flow === (isForward ? capacity : 0)) continue;
        const next = isForward ? to : from;
        const distance = distances[vertex] + (isForward ? cost + slope * flow : -cost - slope * (flow - 1));
        if (distance >= distances[next]) continue;
        distances[next] = distance;
        arrivals.set(next, edge);
        if (next !== this.sink) pending.add(next);
      }
    }
    return arrivals;
  }
}
