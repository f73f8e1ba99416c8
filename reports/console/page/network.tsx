/**
 * The web console's Network panel: a map of the cluster's processes and their links, and a slider
 * that sets the emulated distance between two sites.
 */
import type { ComponentChild } from "preact";
import { useContext, useEffect, useState } from "preact/hooks";
import { KM_PER_MILE, milesOfRtt, rttOfMiles } from "../../../harness/record/fibre.ts";
import { formatMs, whole } from "../../model/format.ts";
import type { ClusterView, Distance, LinkItem, NodeItem } from "../view.ts";
import { Perform } from "./actions.tsx";
import { Panel } from "./parts.tsx";

type Placed = NodeItem & { readonly x: number; readonly y: number };

const MAP = { width: 340, height: 150, radiusX: 145, radiusY: 60 };
const MILES_MAX = 2_000;
/** In the chosen unit. */
const STEP = 5;
/** How long the slider stays where it was dropped. If the request is refused, it then returns. */
const DRAFT_MS = 1_500;

export function Network({ sites, links, distance, vms }: ClusterView): ComponentChild {
  const nodes = place(sites);
  const how = vms.length > 0 ? "" : " For a compose file, start with --site b=<service>.";
  return (
    <Panel title="Network">
      <svg class="map" viewBox={`0 0 ${MAP.width} ${MAP.height}`} role="img">
        <title>Map of the links that are listed below</title>
        {nodes.flatMap((from, index) =>
          nodes
            .slice(index + 1)
            .map((to) => <Edge key={`${from.id} ${to.id}`} from={from} to={to} links={links} />),
        )}
        {nodes.map(({ id, state, x, y }) => (
          <g key={id} transform={`translate(${x} ${y})`} style={{ color: state.colour }}>
            <rect x={-12 - 4 * id.length} y={-12} width={24 + 8 * id.length} height={24} rx={6} />
            <text>{id}</text>
          </g>
        ))}
      </svg>
      {distance ? <Slider {...distance} /> : <p class="detail">Distance needs two sites.{how}</p>}
    </Panel>
  );
}

/** On an ellipse: the first site on the left, the second on the right, all others on top. */
function place(sites: ClusterView["sites"]): readonly Placed[] {
  const [left = [], right = [], ...others] = sites.map(({ nodes }) => nodes);
  const top = others.flat();
  return [...top, ...right, ...left.toReversed()].map((node, index, { length }) => {
    const angle = (2 * Math.PI * (index - (top.length - 1) / 2)) / length;
    const x = MAP.width / 2 + MAP.radiusX * Math.sin(angle);
    return { ...node, x, y: MAP.height / 2 - MAP.radiusY * Math.cos(angle) };
  });
}

/** One line for all links between two processes. Only parallel links get a label. */
function Edge(props: { from: Placed; to: Placed; links: readonly LinkItem[] }): ComponentChild {
  const { from, to } = props;
  const links = props.links.filter(({ ends }) => ends.includes(from.id) && ends.includes(to.id));
  if (links.length === 0) return null;
  const up = links.filter(({ isDown }) => !isDown).length;
  return (
    <g class={up === links.length ? "pass" : up === 0 ? "fail" : "unknown"}>
      <line x1={from.x} y1={from.y} x2={to.x} y2={to.y} stroke-width={links.length > 1 ? 3 : 1} />
      {links.length > 1 && (
        <text class="count" x={(from.x + to.x) / 2} y={(from.y + to.y) / 2 - 10}>
          {up} of {links.length} links up
        </text>
      )}
    </g>
  );
}

function Slider({ rttMs, routeFactor, assumedRttMs, unit }: Distance): ComponentChild {
  const perform = useContext(Perform);
  const [draft, setDraft] = useState<{ miles: number; isSent: boolean } | null>(null);
  useEffect(() => {
    const timer = setTimeout(() => draft?.isSent && setDraft(null), DRAFT_MS);
    return () => clearTimeout(timer);
  }, [draft]);
  const shown = draft?.miles ?? milesOfRtt(rttMs, routeFactor);
  const perMile = unit === "km" ? KM_PER_MILE : 1;
  // Once the sites have moved, the card above has the round trip that the links really give.
  const preview =
    draft === null ? "" : ` · about ${formatMs(rttOfMiles(shown, routeFactor))} round trip`;
  const text = `${whole(shown * perMile)} ${unit}${preview}`;
  const apply = (miles: number): void => {
    setDraft({ miles, isSent: true });
    const title = `Move the sites ${whole(miles * perMile)} ${unit} apart`;
    perform?.({ label: title, title, request: { op: "distance", miles } });
  };
  return (
    <>
      <div class="bar">
        <label for="distance">Distance</label>
        <strong>{text}</strong>
      </div>
      <input
        id="distance"
        type="range"
        max={Math.max(MILES_MAX, milesOfRtt(assumedRttMs ?? 0, routeFactor)) * perMile}
        step={STEP}
        value={shown * perMile}
        aria-valuetext={text}
        disabled={perform === null}
        onInput={(event) =>
          setDraft({ miles: event.currentTarget.valueAsNumber / perMile, isSent: false })
        }
        onChange={(event) => apply(event.currentTarget.valueAsNumber / perMile)}
      />
      <div class="detail">
        {assumedRttMs === null
          ? "The system's timeouts stay as they are."
          : `Timeouts stay sized for a round trip of ${whole(assumedRttMs)} ms.`}
      </div>
    </>
  );
}
