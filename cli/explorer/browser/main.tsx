/** The page of `aura explore`. */
import { render } from "preact";
import type { Explored } from "../model.ts";
import { Explorer } from "./explorer.tsx";

declare global {
  /** The command writes it into the page. */
  var explored: Explored;
}

const shown = globalThis.explored;
document.title = `${shown.name}, step by step`;
const place = document.body.appendChild(document.createElement("main"));
render(<Explorer shown={shown} />, place);
