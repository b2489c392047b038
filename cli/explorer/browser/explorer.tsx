/**
 * The explorer's root component. It shows the protocol beside a run of it, both at the selected
 * moment.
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

export function Explorer({ shown }: { readonly shown: Explored }): JSX.Element {
  const live = useLive(shown.runs);
  const [first, given] = live.runs;
  const { run = given ?? first, world = run?.world, busy, failed, change } = useSimulator();
  const state = busy ? "Simulating …" : live.isLive ? "Live" : "";
  const [isCompared, compare] = useState(given !== undefined);
  const runs = [...(isCompared && first && first !== run ? [first] : []), ...(run ? [run] : [])];
  const last = Math.max(...runs.map(({ moments }) => moments.length), 1) - 1;
  const { now, go } = useMoment(last, live.isLive || first?.status !== undefined);
  const statusIndex = useMemo(() => run && new StatusIndex(run), [run]);
  const moment = run?.moments[Math.min(now, run.moments.length - 1)];
  const choices = useMemo(
    () => flatSteps(shown.steps).filter(({ kind }) => kind === "choice"),
    [shown],
  );
  const doubts = [...shown.doubts, failed].map(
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
      {run === undefined && doubts}
      {run && (
        <Runs runs={runs} now={now} last={last} go={go} roles={shown.roles} state={state}>
          {world && globalThis.simulator !== undefined && (
            <WhatIf world={world} run={run} moment={moment} choices={choices} change={change} />
          )}
          {doubts}
          {run !== first && (
            <label>
              <input
                type="checkbox"
                checked={isCompared}
                onChange={(event) => compare(event.currentTarget.checked)}
              />{" "}
              beside the first run
            </label>
          )}
        </Runs>
      )}
    </div>
  );
}
