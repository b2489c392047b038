import type { ReactNode } from "react";
import { Invite } from "./Invite.tsx";
import { Members } from "./Members.tsx";
import type { AccountProps } from "./Members.tsx";
import { Waiting } from "./Waiting.tsx";

export function Devices({ home, status }: AccountProps): ReactNode {
  return (
    <section className="card">
      <h2>Your devices</h2>
      <p>Each can read and edit all your notes.</p>
      <Members home={home} status={status} kind="device" />
      <Waiting home={home} status={status} />
      <Invite label="Link a device" invite={(signal) => home.invite("device", { signal })} />
    </section>
  );
}
