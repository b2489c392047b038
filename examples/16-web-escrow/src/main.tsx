import type { ProtocolError } from "aura-choreography/client";
import { StrictMode } from "react";
import type { ReactNode } from "react";
import { createRoot } from "react-dom/client";
import { Buyer } from "./Buyer.tsx";
import { Seller } from "./Seller.tsx";
import { buy, sell } from "./runs.ts";

/** A random id that stands in for a real login. */
const credential = localStorage.getItem("user") ?? crypto.randomUUID();
localStorage.setItem("user", credential);

/**
 * Starts the run and returns the page. It is called once, outside React, so that re-rendering
 * starts no second run.
 */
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

/**
 * Remembers when a deal is over. Its room is free again afterwards, so a reload would otherwise
 * start another deal there.
 */
function untilOver<Run extends ReturnType<typeof buy | typeof sell>>(run: Run): Run {
  const note = (): void => localStorage.setItem(location.search, "over");
  // Watch for `returned` instead of awaiting `result`. The stored session is deleted before
  // `result` resolves, and the page can close in between.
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
