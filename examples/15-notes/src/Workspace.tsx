import type { HomeStatus } from "aura-choreography";
import { useState, useSyncExternalStore } from "react";
import type { ReactNode } from "react";
import { Devices } from "./account/Devices.tsx";
import { Recovery } from "./account/Recovery.tsx";
import type { Device } from "./device/device.ts";
import { AtRisk } from "./kit/AtRisk.tsx";
import { Kits } from "./kit/Kits.tsx";
import { NewKit, kitOrder } from "./kit/NewKit.tsx";
import { Backup } from "./notes/Backup.tsx";
import { Notes } from "./notes/Notes.tsx";
import { SyncState } from "./notes/SyncState.tsx";
import { Unreadable } from "./notes/Unreadable.tsx";
import { Unverified } from "./notes/Unverified.tsx";
import { Passkey } from "./passkey/Passkey.tsx";

export function Workspace({ device, status }: { device: Device; status: HomeStatus }): ReactNode {
  const { home, notebook } = device;
  const [page, setPage] = useState("Notes");
  const order = useSyncExternalStore(kitOrder.subscribe, kitOrder.get);
  if (order !== undefined) return <NewKit home={home} status={status} {...order} />;
  return (
    <div className="workspace">
      <header>
        <nav>
          {["Notes", "Devices"].map((name) => (
            <button key={name} aria-current={name === page} onClick={() => setPage(name)}>
              {name}
            </button>
          ))}
        </nav>
        <SyncState notebook={notebook} isOnline={status.relay === "connected"} />
      </header>
      <Unverified notebook={notebook} />
      <Unreadable device={device} />
      {/* Both stay mounted, so that an open invitation survives a look at the notes. */}
      <main className="notes" hidden={page !== "Notes"}>
        <Notes notebook={notebook} />
      </main>
      <main className="settings" hidden={page !== "Devices"}>
        <Kits home={home} status={status} />
        <Devices home={home} status={status} />
        <Passkey home={home} />
        <Recovery home={home} status={status} />
        <section className="card">
          <h2>Export and import</h2>
          <Backup notebook={notebook} />
        </section>
      </main>
      <AtRisk status={status} onFix={() => setPage("Devices")} />
    </div>
  );
}
