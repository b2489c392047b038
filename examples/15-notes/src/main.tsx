import wasmUrl from "@automerge/automerge/automerge.wasm?url";
import { initializeWasm } from "@automerge/automerge/slim";
import { StrictMode } from "react";
import { createRoot } from "react-dom/client";
import { App } from "./App.tsx";

// Load Automerge's WebAssembly once. The `slim` entry points share this instance, and need no Vite
// plugin.
await initializeWasm(wasmUrl);

createRoot(document.querySelector("#app") ?? document.body).render(
  <StrictMode>
    <App />
  </StrictMode>,
);
