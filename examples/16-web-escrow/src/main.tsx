import type { ProtocolError } from "aura-choreography/client";
import { StrictMode } from "react";
import type { ReactNode } from "react";
import { createRoot } from "react-dom/client";
import { Buyer } from "./Buyer.tsx";
import { Seller } from "./Seller.tsx";
import { buy, sell } from "./runs.ts";

/** Stands in for a login. */
const credential = localStorage.getItem("user") ?? crypto.randomUUID();
localStorage.setItem("user", credential);

/** It runs once per page, outside React, so the page has one run however often it renders. */
function page(): ReactNode {
  const query = new URLSearchParams(location.search);
  const buying = query.get("buy");
  const selling = query.get("sell");
  const room = buying ?? selling ?? crypto.randomUUID();
  if (buying === null) history.replaceState(null, "", `?sell=${encodeURIComponent(room)}`);
  if (localStorage.getItem(location.search) === "over") return OVER;
  if (buying !== null) return <Buyer run={untilOver(buy(room, credential))} />;
  const link = `${location.origin}/?buy=${encodeURIComponent(room)}`;
  return <Seller run={untilOver(sell(room, credential))} link={link} />;
}

/** A room is free again after its session, so a reload would begin another deal in it. */
function untilOver<Run extends ReturnType<typeof buy | typeof sell>>(run: Run): Run {
  const note = (): void => localStorage.setItem(location.search, "over");
  // The folder forgets the session before `result` resolves, and the page can close in between.
  void (async () => {
    for await (const { kind } of run.events()) if (kind === "returned") note();
  })();
  run.result.catch((error: ProtocolError) => error.reason === "AbortStep" && note());
  return run;
}

const OVER = (
  <main>
    <h1>This deal is over</h1>
    <a href="/">Start another deal</a>
  </main>
);

createRoot(document.getElementById("app") ?? document.body).render(
  <StrictMode>{page()}</StrictMode>,
);
