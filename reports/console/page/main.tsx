/**
 * Browser entry point of the web console, which shows a live cluster and injects faults into it.
 * The server decides what is shown and what can be done.
 */
import { type ComponentChild, render } from "preact";
import { useEffect, useState } from "preact/hooks";
import type { ChartView, ClusterView } from "../view.ts";
import { ActionScope } from "./actions.tsx";
import { Chart } from "./chart.tsx";
import { connect, type Phase, type Update } from "./connection.ts";
import { Network } from "./network.tsx";
import { Alerts, Cards, Links, Log, SitePanel, Vms } from "./panels.tsx";
import { Badge, Panel } from "./parts.tsx";

const NOTICES: Readonly<Partial<Record<Phase, ComponentChild>>> = {
  disconnected: "Disconnected from the cluster, so its state is not known. Reconnecting…",
  stopped: (
    <>
      The cluster has stopped. If it is only changing its level, this page reconnects. A new{" "}
      <code>faultline up</code> prints a new link.
    </>
  ),
  unauthorized: (
    <>
      This page needs a valid token. Open the link that <code>faultline console</code> prints, or
      for Compose, <code>docker compose exec controller faultline console</code>.
    </>
  ),
};

function App(): ComponentChild {
  const [{ phase, cluster, chart, outcome }, setLatest] = useState<Update>({ phase: "connecting" });
  const [send] = useState(() => connect((update) => setLatest((old) => ({ ...old, ...update }))));
  const isLive = phase === "live";
  const state = isLive && cluster ? cluster.state : { label: phase, colour: "var(--grey)" };
  useEffect(() => {
    document.title = `${state.label} · Faultline console`;
  }, [state.label]);
  return (
    <ActionScope send={send} outcome={outcome} isLive={isLive}>
      <header class="bar">
        <h1 aria-live="polite">
          <Badge {...state} /> {cluster && `Cluster ${cluster.name}`}
        </h1>
        <span class="muted">Faultline console</span>
      </header>
      {phase in NOTICES && (
        <p class="callout fail notice" role="alert">
          {NOTICES[phase]}
        </p>
      )}
      {!isLive && cluster && (
        <main class="row">
          <Log {...cluster} />
        </main>
      )}
      {isLive && cluster && chart !== undefined && (
        <main>
          <Panels cluster={cluster} chart={chart} onWatch={(watch) => send({ watch })} />
        </main>
      )}
    </ActionScope>
  );
}

function Panels(props: {
  cluster: ClusterView;
  chart: ChartView | null;
  onWatch: (target: string) => void;
}): ComponentChild {
  const { cluster, chart, onWatch } = props;
  const hasVms = cluster.vms.length > 0;
  const sites = cluster.sites.map((site) => <SitePanel key={site.name} {...site} />);
  return (
    <>
      <Cards facts={[...(chart?.facts ?? []), ...cluster.facts]} />
      <div class="row wide-first">
        {chart === null ? <NoClient /> : <Chart view={chart} onWatch={onWatch} />}
        <Alerts {...cluster} />
      </div>
      <div class={sites.length === 1 ? "row wide-first" : "row"}>
        {sites[0]}
        <Network {...cluster} />
        {sites[1]}
      </div>
      {(hasVms || sites.length > 2) && (
        <div class={sites.length > 3 || !hasVms ? "row" : "row wide-first"}>
          {hasVms && <Vms {...cluster} />}
          {sites.slice(2)}
        </div>
      )}
      <div class="row">
        <Links {...cluster} />
        <Log {...cluster} />
      </div>
    </>
  );
}

function NoClient(): ComponentChild {
  return (
    <Panel title="Client latency">
      <p class="detail">
        Nothing is measured. Start the cluster with a client, such as{" "}
        <code>--workload http://app:8080/</code>, to see latency and downtime here.
      </p>
    </Panel>
  );
}

render(<App />, document.getElementById("app") ?? document.body);
