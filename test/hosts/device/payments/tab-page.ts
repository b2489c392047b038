/**
 * A tab that is a device of an account. Its name stands in the address: each tab has another one. The first creates the
 * account; the others come with the code of an invitation behind the `#`.
 */
import { Home, createAccount, joinAccount } from "../../../../hosts/device/index.ts";
import { ProtocolError, accepted } from "../../../../dsl/index.ts";
import { wallClock } from "../../../../runtime/index.ts";
import { find } from "./find.ts";
import { showPayments } from "./payments.ts";

const NAMES = ["laptop", "phone", "tablet"];
const time = wallClock({ epochMs: 1000 });
const address = new URL(location.href);
const id = address.searchParams.get("device") ?? "laptop";
const relay = address.searchParams.get("relay") ?? "";
const code = address.hash.slice(1);

const hint = find("#hint", HTMLElement);
const invite = find("#invite", HTMLButtonElement);
find("#name", HTMLElement).textContent = id;
document.title = id;

/** Does nothing where the tab was here before: its browser has kept the device. */
async function begin(): Promise<void> {
  try {
    if (code === "") await createAccount({ folder: id }, id, relay);
    else await joinAccount({ folder: id }, id, code, time);
  } catch (error) {
    if (!(error instanceof ProtocolError) || error.code !== "InvalidState") throw error;
  }
}

function show(error: unknown): void {
  hint.textContent = error instanceof ProtocolError ? error.message : String(error);
}

/** Now, and again each second. */
function showDevices(home: Home): void {
  const ids = home.constitution.devices.map((device) => device.id);
  const items = ids.map((each) => {
    const item = document.createElement("li");
    item.textContent = each;
    item.classList.toggle("on", each === id || home.network.connected.includes(each));
    return item;
  });
  find("#devices", HTMLElement).replaceChildren(...items);
  const next = NAMES.find((name) => !ids.includes(name));
  invite.hidden = next === undefined;
  invite.value = next ?? "";
  invite.textContent = `Add a ${next ?? "device"}`;
  find("#paying", HTMLElement).hidden = next !== undefined;
  time.at(time.epoch() + 1, () => showDevices(home));
}

try {
  await begin();
  const home = await Home.open({
    folder: id,
    time,
    // This demo agrees to whatever its devices propose. Yours asks who holds the device.
    policy: { change: () => true, reshare: () => accepted, derive: () => accepted },
    onError: show,
  });
  invite.addEventListener("click", () => {
    const open = async (): Promise<void> => {
      const { code: invitation } = await home.invite();
      address.searchParams.set("device", invite.value);
      address.hash = invitation;
      window.open(address);
    };
    open().catch(show);
  });
  hint.textContent = "";
  showDevices(home);
  await showPayments(home);
} catch (error) {
  show(error);
}
