/**
 * Hooks for the explorer page's state: the selected *moment* (the index of one action in a run),
 * simulated runs, and live runs, which follow a device's ledger as it grows.
 */
import { useLayoutEffect, useMemo, useState } from "preact/hooks";
import type { PlayedWorld, ShownRun } from "../model.ts";
import { Simulator } from "./simulator.ts";

declare global {
  /**
   * The events that the page receives from the `aura explore` server: updated runs by their index,
   * a notice just before the page reloads, and the loss of the connection.
   */
  interface WindowEventMap {
    "aura:runs": CustomEvent<Readonly<Record<number, ShownRun>>>;
    "aura:reload": Event;
    "aura:offline": Event;
  }
}

function useEvent<Name extends keyof WindowEventMap>(
  name: Name,
  listen: (event: WindowEventMap[Name]) => void,
): void {
  useLayoutEffect(() => {
    addEventListener(name, listen);
    return () => removeEventListener(name, listen);
  });
}

/** Returns the page's runs, updated whenever the server pushes a new version of a live run. */
export function useLive(given: readonly ShownRun[]) {
  const [runs, show] = useState(given);
  const [isLive, setLive] = useState(false);
  useEvent("aura:runs", ({ detail }) => {
    show((before) => before.map((run, at) => detail[at] ?? run));
    setLive(true);
  });
  useEvent("aura:offline", () => setLive(false));
  return { runs, isLive };
}

/**
 * Tracks the selected moment, and moves it with the keyboard. `#12` in the URL selects the twelfth.
 * A selection at the end of a run follows the end as the run grows.
 * @param last the index of the run's last moment
 * @param opensAtEnd true to select the last moment at first, unless the URL selects another
 * @returns the selected index `now`, and `go`, which selects another
 */
export function useMoment(last: number, opensAtEnd: boolean) {
  const [wanted, setWanted] = useState(() =>
    /^#[1-9]\d*$/.test(location.hash) ? Number(location.hash.slice(1)) - 1 : undefined,
  );
  useLayoutEffect(() => {
    if (opensAtEnd) setWanted((at) => at ?? Infinity);
  }, [opensAtEnd]);
  const now = Math.min(wanted ?? 0, last);
  const clampOrFollowEnd = (at: number): number => (at >= last ? Infinity : Math.max(at, 0));
  useEvent("aura:reload", () => history.replaceState(null, "", `#${now + 1}`));
  useEvent("keydown", (event) => {
    const by = { ArrowRight: 1, ArrowLeft: -1, Home: -Infinity, End: Infinity }[event.key];
    const isInFormControl =
      event.target instanceof Element && event.target.matches("select, input:not([type=checkbox])");
    if (by === undefined || isInFormControl || event.ctrlKey || event.altKey || event.metaKey)
      return;
    event.preventDefault();
    // Use the updater form, because key presses can arrive faster than the page renders.
    setWanted((at = 0) => clampOrFollowEnd(Math.min(at, last) + by));
  });
  return { now, go: (at: number) => setWanted(clampOrFollowEnd(at)) };
}

/**
 * Tracks the latest "what if" simulation. `change` starts one. The scenario (`world`) is updated at
 * once, and `run` when the worker has finished. `failed` is the worker's error message, or "".
 */
export function useSimulator() {
  const [world, setWorld] = useState<PlayedWorld>();
  const [run, show] = useState<ShownRun>();
  const [busy, setBusy] = useState(false);
  const [failed, setFailed] = useState("");
  const simulator = useMemo(() => new Simulator(globalThis.simulator ?? ""), []);
  const change = (next: PlayedWorld): void => {
    setWorld(next);
    setBusy(true);
    simulator.play(next, (played) => {
      setBusy(false);
      setFailed("failed" in played ? played.failed : "");
      if ("run" in played) show(played.run);
    });
  };
  return { world, run, busy, failed, change };
}
