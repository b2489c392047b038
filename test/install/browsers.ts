/** Firefox and WebKit. Playwright drives only its own builds of them, so a page posts its results. */
import { once } from "node:events";
import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import express from "express";
import { expect, onTestFinished } from "vitest";
import { freePort } from "../hosts/database/pgbouncer.ts";
import { tools } from "../tools.ts";
import { start } from "./processes.ts";

/** Opens the URL in a browser that keeps its data in `profile`, and ends with the test. */
type Launch = (url: URL, profile: string) => Promise<void> | void;

/** Turns background requests off. Any that remain go to the page's server as their proxy, and end there. */
const preferences = (port: number): object => ({
  "network.proxy.type": 1,
  "network.proxy.http": "127.0.0.1",
  "network.proxy.http_port": port,
  "network.proxy.ssl": "127.0.0.1",
  "network.proxy.ssl_port": port,
  "network.proxy.failover_direct": false,
  "network.proxy.allow_bypass": false,
  "network.dns.forceResolve": "127.0.0.1",
  "network.trr.mode": 5,
  "network.captive-portal-service.enabled": false,
  "network.connectivity-service.enabled": false,
  "app.normandy.enabled": false,
  "datareporting.policy.dataSubmissionEnabled": false,
  "datareporting.healthreport.uploadEnabled": false,
  "dom.push.connection.enabled": false,
  "extensions.update.enabled": false,
  "browser.startup.homepage_override.mstone": "ignore",
  "media.peerconnection.ice.relay_only": true,
  "media.peerconnection.ice.obfuscate_host_addresses": false,
});

export const firefox: Launch = (url, profile) => {
  if (tools.Firefox === undefined)
    throw new Error("Install firefox-esr, or set FIREFOX to its path");
  const lines = Object.entries(preferences(Number(url.port))).map(
    ([name, value]) => `user_pref("${name}", ${JSON.stringify(value)});\n`,
  );
  writeFileSync(join(profile, "user.js"), lines.join(""));
  start(profile, tools.Firefox, "--headless", "--no-remote", "--profile", profile, url.href);
};

/** WebKitGTK has no headless mode, so it gets a virtual display. */
export const webKit: Launch = async (url, profile) => {
  if (tools.WebKit === undefined || tools.Xvfb === undefined)
    throw new Error("Install webkit2gtk-driver and xvfb");
  const xvfb = start(profile, tools.Xvfb, "-displayfd", "1", "-nolisten", "tcp");
  const display = (): string | undefined => /^(\d+)\n/m.exec(xvfb.output())?.[1];
  await expect.poll(display, { timeout: 60_000 }).toBeDefined();
  const settings = [
    `HOME=${profile}`,
    `DISPLAY=:${display()}`,
    // There is no desktop, no proxy and no GPU.
    "NO_AT_BRIDGE=1",
    "GSETTINGS_BACKEND=memory",
    "GIO_USE_PROXY_RESOLVER=dummy",
    "WEBKIT_DISABLE_COMPOSITING_MODE=1",
  ];
  start(profile, "env", "--ignore-environment", ...settings, tools.WebKit, url.href);
};

/**
 * Runs `page.js` of the folder `site`, and returns what it posts to `/report` before `"end"`.
 * @param suffix the query or fragment of the page's URL
 * @param prepare runs once the page's origin is known, before the page opens
 */
export async function reportsIn(
  launch: Launch,
  site: string,
  suffix: string,
  prepare?: (origin: string) => Promise<void>,
): Promise<readonly unknown[]> {
  const reports: unknown[] = [];
  const port = await freePort();
  writeFileSync(
    join(site, "index.html"),
    '<p>Test</p><script type="module" src="page.js"></script>',
  );
  const server = express()
    .use(express.static(site))
    .post("/report", express.text(), (request, response) => {
      reports.push(JSON.parse(String(request.body)));
      response.end();
    })
    .listen(port, "127.0.0.1");
  const profile = mkdtempSync(join(tmpdir(), "aura-profile-"));
  onTestFinished(() => {
    server.close();
    rmSync(profile, { recursive: true, maxRetries: 5 });
  });
  await once(server, "listening");
  const url = new URL(`http://127.0.0.1:${port}/${suffix}`);
  await prepare?.(url.origin);
  await launch(url, profile);
  await expect.poll(() => reports, { timeout: 150_000 }).toContain("end");
  return reports.slice(0, -1);
}
