// What the buttons of the shop and of the panel have in common.
export const byId = (id) => document.getElementById(id);

const repeatWindowMs = 1_500;
const finishTimes = new WeakMap();

/** Shows a message beside a control, in the `.message` of its parent. */
export function say(control, text, { isError = false } = {}) {
  const message = control.parentElement.querySelector(".message");
  // A screen reader would announce equal text again.
  if (message.textContent !== text) message.textContent = text;
  message.classList.toggle("failed", isError);
  return message;
}

export const isBusy = (button) => button.ariaDisabled === "true";

/** Runs a button's action unless it is already running, and shows its error. */
export async function run(button, action) {
  if (isBusy(button)) return;
  // A button with `disabled` would lose the keyboard's focus.
  button.ariaDisabled = "true";
  try {
    await action();
  } catch (error) {
    say(button, error.message, { isError: true }).scrollIntoView({ block: "nearest" });
  }
  button.ariaDisabled = "false";
  finishTimes.set(button, Date.now());
}

/**
 * Recognizes the second half of a double click or of a double Enter, which can arrive after the
 * first has been answered. `detail` counts the clicks of a mouse, and is 0 for a key.
 */
export function isRepeat({ detail, currentTarget }) {
  if (detail > 0) return detail > 1;
  return Date.now() - (finishTimes.get(currentTarget) ?? 0) < repeatWindowMs;
}

// Holding Enter down would press a button again and again.
document.addEventListener("keydown", (event) => {
  if (event.key === "Enter" && event.repeat) event.preventDefault();
});
