/** The view that buyer and seller share: the steps so far, and the run's status. */
import type { RunConnection, RunState } from "aura-choreography/react";
import type { ReactNode } from "react";

interface Values {
  readonly Offer?: { readonly item: string; readonly euros: number };
  readonly Address?: { readonly address: string };
  readonly Held?: { readonly hold: string };
  readonly Shipped?: { readonly tracking: string };
  readonly Paid?: { readonly to: string };
}

type State = RunState<unknown, unknown, Values> & RunConnection;

export function Deal(props: { title: string; state: State; children: ReactNode }): ReactNode {
  const { title, state, children } = props;
  const { Offer, Address, Held, Shipped, Paid } = state.values;
  const steps = {
    Offer: Offer && `${Offer.item}, €${Offer.euros}`,
    Address: Address?.address,
    Deposit: Held && `Held by the agent, reference ${Held.hold}`,
    Shipment: Shipped?.tracking,
    Payment: Paid && `Paid to the ${Paid.to}`,
  };
  return (
    <main>
      <header>
        <h1>{title}</h1>
        <output className={state.status}>{statusOf(state)}</output>
      </header>
      <ol>
        {Object.entries(steps).map(([name, value]) => (
          <li key={name} className={value === undefined ? undefined : "done"}>
            <b>{name}</b> <span>{value}</span>
          </li>
        ))}
      </ol>
      {children}
      {["running", "waiting"].includes(state.status) && (
        <p>
          {state.status === "waiting" && state.isStored
            ? "You can close this page, and return later."
            : "Keep this page open."}
        </p>
      )}
      {state.isReconnecting && <p>The connection is lost. Reconnecting…</p>}
      {state.error && <p role="alert">{state.error.detail ?? state.error.what}</p>}
      {["done", "failed"].includes(state.status) && <a href="/">Start another deal</a>}
    </main>
  );
}

function statusOf({ status, waitingFor, isStored }: State): string {
  // An answer is in `values` before it has reached the server.
  if (status === "waiting" && !isStored) return "Sending";
  if (status === "waiting") return `Waiting for the ${waitingFor.join(" and the ")}`;
  if (status === "connecting") return "Waiting for both to join";
  if (status === "asking") return "Your turn";
  if (status === "done") return "Settled";
  return status === "failed" ? "No deal" : "Working";
}
