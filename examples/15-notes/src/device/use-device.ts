import { ProtocolError, hasAccount } from "aura-choreography";
import { useEffect, useState } from "react";
import { FOLDER } from "../settings.ts";
import { report } from "../ui/problems.ts";
import { Device } from "./device.ts";
import type { Opening } from "./device.ts";

type State =
  | { kind: "opening" | "new" | "elsewhere" }
  | { kind: "open"; device: Device }
  | { kind: "failed"; error: unknown };

/** Keeps the device open while the component is mounted. `open` starts a new attempt. */
export function useDevice(): [State, open: (ifOpen?: Opening["ifOpen"]) => void] {
  const [state, setState] = useState<State>({ kind: "opening" });
  const [attempt, setAttempt] = useState<Opening>({});

  function open(ifOpen?: Opening["ifOpen"]): void {
    setState({ kind: ifOpen === "wait" ? "elsewhere" : "opening" });
    setAttempt({ ifOpen });
  }

  useEffect(() => {
    const unmounted = new AbortController();
    const { signal } = unmounted;
    const opening = hasAccount({ folder: FOLDER }).then((has) =>
      has ? Device.open({ ...attempt, signal }, () => open("wait")) : undefined,
    );
    const show = (device: Device | undefined): void => {
      if (!signal.aborted) setState(device ? { kind: "open", device } : { kind: "new" });
    };
    const fail = (error: unknown): void => {
      if (signal.aborted) return;
      if (isElsewhere(error)) open("wait");
      else setState({ kind: "failed", error });
    };
    opening.then(show, fail);
    return () => {
      unmounted.abort();
      opening.then((device) => device?.close().catch(report), fail);
    };
  }, [attempt]);

  return [state, open];
}

function isElsewhere(error: unknown): boolean {
  const reason = error instanceof ProtocolError ? error.reason : undefined;
  return reason === "AlreadyOpen" || reason === "TakenOver";
}
