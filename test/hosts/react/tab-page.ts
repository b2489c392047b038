/** A React application in StrictMode, with the effect that a developer would write. */
import { StrictMode, createElement, use, useEffect, useState, useSyncExternalStore } from "react";
import type { ReactNode } from "react";
import { createRoot } from "react-dom/client";
import { Home, createAccount, hasAccount } from "../../../hosts/device/index.ts";
import type { OpenHomeOptions } from "../../../hosts/device/index.ts";
import { ProtocolError } from "../../../dsl/index.ts";

type Choices = Pick<OpenHomeOptions, "ifOpen" | "closeTimeout"> & {
  /** What `onTakeOver` does. */
  readonly saving?: "makes a key" | "hangs";
};

const folder = "device";
const root = createRoot(document.body.appendChild(document.createElement("main")));

class App {
  readonly errors: string[] = [];
  home: Home | undefined;
  #renders = 0;
  #waiting = new AbortController();

  /** A second call mounts the component anew, as a hot reload does. */
  render(choices: Choices = {}): void {
    const device = createElement(Device, { choices, key: (this.#renders += 1) });
    root.render(createElement(StrictMode, null, device));
  }

  async open({ saving, ...choices }: Choices = {}): Promise<Home> {
    if (!(await hasAccount({ folder }))) await createAccount({ folder }, "laptop");
    const onTakeOver = (): Promise<void> =>
      saving === "hangs" ? new Promise(() => undefined) : this.makeKey("saved");
    const { signal } = this.#waiting;
    const options = { folder, signal, onError: this.report, ...choices };
    return Home.open(saving === undefined ? options : { ...options, onTakeOver });
  }

  async makeKey(name: string): Promise<void> {
    await this.home?.makeKey(name, { members: ["laptop"], threshold: 1 });
  }

  cancel(): void {
    this.#waiting.abort();
    this.#waiting = new AbortController();
  }

  readonly report = (error: unknown): void =>
    void this.errors.push(
      error instanceof ProtocolError ? `${error.reason}: ${error.what}` : String(error),
    );
}

function Device({ choices }: { readonly choices: Choices }): ReactNode {
  const [home, setHome] = useState<Home>();
  useEffect(() => {
    let isCurrent = true;
    const opening = app.open(choices);
    opening.then((opened) => isCurrent && setHome((app.home = opened)), app.report);
    return () => {
      isCurrent = false;
      opening.then((opened) => opened.close()).catch(() => undefined);
    };
  }, [choices]);
  return home && createElement(Keys, { home });
}

function Keys({ home }: { readonly home: Home }): ReactNode {
  const statuses = [
    useSyncExternalStore(home.subscribe, home.snapshot),
    use(useSyncExternalStore(home.subscribe, home.status)),
  ];
  return statuses.map(({ keys }) => `[${keys.map(({ keyset }) => keyset).join()}]`).join(" ");
}

declare global {
  var app: App;
}
globalThis.app = new App();
