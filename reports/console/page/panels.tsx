/** The web console's panels that are plain lists: figures, alerts, sites, VMs, links and events. */
import type { ComponentChild, ComponentChildren } from "preact";
import { useState } from "preact/hooks";
import type { Fact } from "../../model/fact.ts";
import type { ClusterView, Item, NodeItem, Site } from "../view.ts";
import { Buttons } from "./actions.tsx";
import { Badge, Legend, Panel } from "./parts.tsx";

export function Cards({ facts }: { facts: readonly Fact[] }): ComponentChild {
  return (
    <dl class="cards">
      {facts.map(({ label, value, detail, tone = "" }) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd class={`value ${tone}`}>{value}</dd>
          <dd>{detail}</dd>
        </div>
      ))}
    </dl>
  );
}

export function Alerts({ alerts, healAll }: ClusterView): ComponentChild {
  return (
    <Panel title="Alerts" tools={<Buttons actions={[healAll]} />}>
      <ul class="list filling alerts">
        {alerts.length === 0 && <li class="muted empty">No alerts and no active faults.</li>}
        {alerts.map(({ message, hint, isPast, actions }) => (
          <li key={message} class={`callout bar ${isPast ? "muted" : "unknown"}`}>
            <div>
              <strong>{message}</strong>{" "}
              {isPast && <Badge label="past event" colour="var(--grey)" />}
              <div class="detail">
                {hint.split("`").map((part, index) => (index % 2 ? <code>{part}</code> : part))}
              </div>
            </div>
            <Buttons actions={actions} />
          </li>
        ))}
      </ul>
    </Panel>
  );
}

function Entry({ item, children }: { item: Item; children?: ComponentChildren }): ComponentChild {
  return (
    <li class="entry" aria-label={item.name}>
      <strong>{item.name}</strong>
      <Badge {...item.state} />
      <span class="detail">{item.detail}</span>
      {children}
      <Buttons actions={item.actions} />
    </li>
  );
}

export function SitePanel({ name, nodes, actions }: Site): ComponentChild {
  return (
    <Panel title={name} tools={<Buttons actions={actions} />}>
      <ul class="list nodes">
        {nodes.map((node) => (
          <Entry key={node.id} item={node}>
            {node.detail === "" && <Contents {...node} />}
          </Entry>
        ))}
      </ul>
    </Panel>
  );
}

function Contents({ vms, components }: NodeItem): ComponentChild {
  return (
    <>
      <div class="detail buttons">
        {vms.length === 0 ? "Runs no VM" : "Runs"}
        {vms.map((vm) => (
          <span key={vm} class="chip">
            {vm}
          </span>
        ))}
      </div>
      {components.length > 0 && <Legend entries={components} />}
    </>
  );
}

export function Vms({ vms }: ClusterView): ComponentChild {
  return (
    <Panel title="Virtual machines">
      <ul class="list ruled vms">
        {vms.map((vm) => (
          <Entry key={vm.name} item={{ ...vm, detail: `${vm.detail}\n${vm.addresses.join(", ")}` }}>
            {vm.connect !== null && <code class="detail">{vm.connect}</code>}
            {vm.resyncPercent !== null && (
              <progress aria-label={`Resync of ${vm.name}`} max={100} value={vm.resyncPercent} />
            )}
          </Entry>
        ))}
      </ul>
    </Panel>
  );
}

export function Links({ links }: ClusterView): ComponentChild {
  return (
    <Panel title="Links" tools={<span class="muted">measured round trip</span>}>
      <ul class="list ruled links">
        {links.map((link) => (
          <Entry key={link.name} item={link} />
        ))}
      </ul>
    </Panel>
  );
}

export function Log({ log, startedAtMs }: ClusterView): ComponentChild {
  const [isDetailed, setDetailed] = useState(false);
  const tools = (
    <label class="muted">
      <input type="checkbox" checked={isDetailed} onChange={() => setDetailed(!isDetailed)} />{" "}
      Protocol detail
    </label>
  );
  return (
    <Panel title="Events, newest first" tools={tools}>
      <ol class="list ruled filling log">
        {(isDetailed ? log.detail : log.story).map(({ at, text, isNotable }) => (
          <li key={`${at} ${text}`}>
            <span class="muted">
              {new Date(startedAtMs + at * 1_000).toISOString().slice(11, 23)} UTC
            </span>
            {isNotable ? <strong>{text}</strong> : <span>{text}</span>}
          </li>
        ))}
      </ol>
    </Panel>
  );
}
