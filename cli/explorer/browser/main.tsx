/** The browser entry point of the `aura explore` page. */
import { render } from "preact";
import type { Explored } from "../model.ts";
import { Explorer } from "./explorer.tsx";

declare global {
  /** The page's data, which `aura explore` embeds in the HTML. */
  var explored: Explored;
}

const shown = globalThis.explored;
document.title = `${shown.name}, step by step`;
const place = document.body.appendChild(document.createElement("main"));
render(<Explorer shown={shown} />, place);
