/** The whole page: the protocol on one side, a run of it on the other, both at the same moment. */
import { useEffect, useMemo, useState } from "preact/hooks";
import type { JSX } from "preact";
import type { Explored, ShownRun, PlayedWorld } from "../model.ts";
import { Protocol, allSteps } from "./protocol.tsx";
import { Runs } from "./run.tsx";
import { Simulator } from "./simulator.ts";
import { Whereabouts } from "./status.ts";
import { WhatIf } from "./what-if.tsx";

export function Explorer({ shown }: { readonly shown: Explored }): JSX.Element {
  const [first, given] = shown.runs;
  const { run, busy, failed, change } = useSimulator(given ?? first);
  const [isCompared, compare] = useState(given !== undefined);
  const [wanted, go] = useState(0);
  const runs = [...(isCompared && first && first !== run ? [first] : []), ...(run ? [run] : [])];
  const last = Math.max(...runs.map(({ moments }) => moments.length), 1) - 1;
  const now = Math.min(wanted, last);
  const standing = useMemo(() => run && new Whereabouts(run), [run]);
  // Keys can come faster than the page is drawn.
  useArrowKeys((by) => go((at) => Math.max(Math.min(Math.min(at, last) + by, last), 0)));
  const moment = run?.moments[Math.min(now, run.moments.length - 1)];
  const choices = useMemo(
    () => allSteps(shown.steps).filter(({ kind }) => kind === "choice"),
    [shown],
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
        status={standing?.at(now) ?? []}
        now={moment}
      />
      {run === undefined && shown.doubts.map((doubt) => <p class="wrong">{doubt}</p>)}
      {run && (
        <Runs runs={runs} now={now} last={last} go={go} roles={shown.roles} busy={busy}>
          {run.world && globalThis.simulator !== undefined && (
            <WhatIf world={run.world} run={run} moment={moment} choices={choices} change={change} />
          )}
          {failed !== "" && <p class="wrong">{failed}</p>}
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

/** The run that is shown, and how to have another. */
function useSimulator(first: ShownRun | undefined) {
  const [run, show] = useState(first);
  const [busy, setBusy] = useState(false);
  const [failed, fail] = useState("");
  const simulator = useMemo(() => {
    // Made when it is asked for first: most who read a page only look.
    let made: Simulator | undefined;
    return () => (made ??= new Simulator(globalThis.simulator ?? ""));
  }, []);
  const change = (world: PlayedWorld): void => {
    setBusy(true);
    simulator().play(world, (played) => {
      setBusy(false);
      fail("failed" in played ? played.failed : "");
      if ("run" in played) show(played.run);
    });
  };
  return { run, busy, failed, change };
}

/** Steps through the run wherever the focus is, but where the keys mean something else. */
function useArrowKeys(step: (by: number) => void): void {
  useEffect(() => {
    const listen = (event: KeyboardEvent): void => {
      const by = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
      const isTaken =
        event.target instanceof HTMLInputElement || event.ctrlKey || event.altKey || event.metaKey;
      if (by === undefined || isTaken) return;
      event.preventDefault();
      step(by);
    };
    document.addEventListener("keydown", listen);
    return () => document.removeEventListener("keydown", listen);
  });
}
