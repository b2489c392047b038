/**
 * The explorer's root component. It shows the protocol beside a run of it, both at the selected
 * *moment* (one action of the run).
 */
import { useMemo, useState } from "preact/hooks";
import type { JSX } from "preact";
import { flatSteps } from "../model.ts";
import type { Explored } from "../model.ts";
import { useLive, useMoment, useSimulator } from "./hooks.tsx";
import { Protocol } from "./protocol.tsx";
import { Runs } from "./run.tsx";
import { StatusIndex } from "./status.ts";
import { WhatIf } from "./what-if.tsx";

/**
 * Renders the page. The current run is the latest "what if" simulation, or else the page's second
 * run, or else its first. A checkbox shows the first run beside it, and starts checked if the page
 * has two.
 */
export function Explorer({ shown }: { readonly shown: Explored }): JSX.Element {
  const live = useLive(shown.runs);
  const [first, second] = live.runs;
  const { run = second ?? first, world = run?.world, busy, failed, change } = useSimulator();
  const statusLabel = busy ? "Simulating …" : live.isLive ? "Live" : "";
  const [isCompared, setCompared] = useState(second !== undefined);
  const runs = [...(isCompared && first && first !== run ? [first] : []), ...(run ? [run] : [])];
  const lastMoment = Math.max(...runs.map(({ moments }) => moments.length), 1) - 1;
  // A live run, or a server's stored session (the only run with a `status`), opens at its end.
  const { now, go } = useMoment(lastMoment, live.isLive || first?.status !== undefined);
  const statusIndex = useMemo(() => run && new StatusIndex(run), [run]);
  const moment = run?.moments[Math.min(now, run.moments.length - 1)];
  const choices = useMemo(
    () => flatSteps(shown.steps).filter(({ kind }) => kind === "choice"),
    [shown],
  );
  const warnings = [...shown.doubts, failed].map(
    (doubt) =>
      doubt !== "" && (
        <p class="wrong" role="alert">
          {doubt}
        </p>
      ),
  );
  return (
    <div class={`page ${runs.length > 1 ? "compared" : ""}`}>
      <header>
        <h1>{shown.name}</h1>
        <p>{shown.about}</p>
      </header>
      <Protocol
        shown={shown}
        lanes={run?.lanes ?? []}
        status={statusIndex?.at(now) ?? []}
        now={moment}
      />
      {run === undefined && warnings}
      {run && (
        <Runs
          runs={runs}
          now={now}
          last={lastMoment}
          go={go}
          roles={shown.roles}
          state={statusLabel}
        >
          {world && globalThis.simulator !== undefined && (
            <WhatIf world={world} run={run} moment={moment} choices={choices} change={change} />
          )}
          {warnings}
          {run !== first && (
            <label>
              <input
                type="checkbox"
                checked={isCompared}
                onChange={(event) => setCompared(event.currentTarget.checked)}
              />{" "}
              beside the first run
            </label>
          )}
        </Runs>
      )}
    </div>
  );
}
