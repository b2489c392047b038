import { ProtocolError, hasAccount } from "aura-choreography";
import { useEffect, useState } from "react";
import { hasPasskey } from "./passkey.ts";
import { FOLDER } from "../settings.ts";
import { report } from "../ui/problems.ts";
import { Device } from "./device.ts";
import type { Opening } from "./device.ts";

type State =
  | { kind: "opening" | "new" | "locked" | "elsewhere" }
  | { kind: "open"; device: Device }
  | { kind: "failed"; error: unknown };

/**
 * Keeps the device open while the component is mounted. `open` starts a new attempt, with the
 * passphrase of the last one unless it is given another.
 */
export function useDevice(): [State, open: (opening?: Opening) => void] {
  const [state, setState] = useState<State>({ kind: "opening" });
  const [attempt, setAttempt] = useState<Opening>({});

  function open(opening: Opening = {}): void {
    setState({ kind: opening.ifOpen === "wait" ? "elsewhere" : "opening" });
    setAttempt(({ passphrase }) => ({ passphrase, ...opening }));
  }

  useEffect(() => {
    const unmounted = new AbortController();
    const { signal } = unmounted;
    // A tab that is taken over forgets the passphrase, so that it does not unlock by itself later.
    const onTakenOver = (): void => open({ ifOpen: "wait", passphrase: undefined });
    const opening = tryToOpen({ ...attempt, signal }, onTakenOver);
    const show = (result: State): void => {
      if (!signal.aborted) setState(result);
    };
    const fail = (error: unknown): void => {
      if (signal.aborted) return;
      const reason = error instanceof ProtocolError ? error.reason : undefined;
      if (reason === "AlreadyOpen" || reason === "TakenOver") open({ ifOpen: "wait" });
      // Another tab has added or removed the passkey while this one waited.
      else if (reason === "WrongPassphrase") open({ passphrase: undefined });
      else setState({ kind: "failed", error });
    };
    opening.then(show, fail);
    return () => {
      unmounted.abort();
      opening.then(close, fail);
    };
  }, [attempt]);

  return [state, open];
}

async function close(state: State): Promise<void> {
  if (state.kind === "open") await state.device.close().catch(report);
}

async function tryToOpen(opening: Opening, onTakenOver: () => void): Promise<State> {
  if (!(await hasAccount({ folder: FOLDER }))) return { kind: "new" };
  if (opening.passphrase === undefined && (await hasPasskey())) return { kind: "locked" };
  return { kind: "open", device: await Device.open(opening, onTakenOver) };
}
