import { useSyncExternalStore } from "react";
import type { ReactNode } from "react";
import type { Notebook } from "./notebook.ts";

export function SyncState({
  notebook,
  isOnline,
}: {
  notebook: Notebook;
  isOnline: boolean;
}): ReactNode {
  const { network } = notebook;
  const { unsent, isCurrent, error } = useSyncExternalStore(network.subscribe, network.status);
  const saving = useSyncExternalStore(notebook.saving.subscribe, notebook.saving.get);
  const show = (look: string, text: string): ReactNode => (
    <span className={`state ${look}`} role="status" title={error?.what}>
      {text}
    </span>
  );
  if (saving === "failed") return show("warning", "Not saved");
  if (saving === "saving") return show("", "Saving…");
  if (!isOnline) return show("warning", unsent > 0 ? "Offline, saved on this device" : "Offline");
  if (error !== undefined) return show("warning", "Not synced");
  return unsent > 0 || !isCurrent ? show("", "Syncing…") : show("good", "Synced");
}
