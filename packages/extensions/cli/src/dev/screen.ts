import type { Interface } from "node:readline";
import { isDeepStrictEqual } from "node:util";
import { createLineEditor } from "../terminal/output.ts";
import { csi, measureWidth, type Paint } from "../terminal/text.ts";

const prompt = "octopii> ";
const hideCursor = `${csi}?25l`;
const showCursor = `${csi}?25h`;
/** Synchronized output: a terminal that supports it draws the frame at once. Others ignore it. */
const beginFrame = `${csi}?2026h`;
const endFrame = `${csi}?2026l`;
const toLineStart = `${csi}G`;
const clearToEndOfLine = `${csi}K`;
const clearBelow = `${csi}J`;

/** The input callbacks of a {@link Screen}. */
export interface ScreenHandlers {
  /** Called for each entered line. */
  readonly line: (text: string) => void;
  /** Called on Ctrl-C, and on Ctrl-D in an empty line. */
  readonly interrupt: () => void;
}

/**
 * Manages the bottom of a terminal: a block of lines that is redrawn in place, with a readline
 * prompt below it. Printed lines go above the block, into the scrollback. Each update is a single
 * write, to avoid flicker.
 */
export class Screen {
  readonly #output: NodeJS.WriteStream;
  readonly #paint: Paint;
  readonly #readline: Interface;
  #block: readonly string[] = [];
  /** The block as currently displayed, or null before the first draw. */
  #drawn: readonly string[] | null = null;
  #closed = false;

  constructor(
    input: NodeJS.ReadStream,
    output: NodeJS.WriteStream,
    paint: Paint,
    handlers: ScreenHandlers,
  ) {
    this.#output = output;
    this.#paint = paint;
    this.#readline = createLineEditor(output, {
      input,
      terminal: true,
      prompt,
      historySize: 200,
      removeHistoryDuplicates: true,
    });
    this.#readline.on("line", (text) => {
      this.#entered(text);
      handlers.line(text);
    });
    this.#readline.on("SIGINT", () => handlers.interrupt());
    this.#readline.on("close", () => {
      if (!this.#closed) handlers.interrupt();
    });
    output.on("resize", this.#onResize);
  }

  get columns(): number {
    return Math.max(20, this.#output.columns || 80);
  }

  /**
   * Replaces the block. If the terminal is too short, the top lines are dropped. Lines must fit the
   * terminal's width.
   */
  show(block: readonly string[]): void {
    if (this.#drawn !== null && isDeepStrictEqual(block, this.#block)) return;
    this.#block = block;
    this.#draw([]);
  }

  /** Prints lines above the block, into the scrollback. */
  print(lines: readonly string[]): void {
    this.#draw(lines);
  }

  /** Erases the prompt and restores the terminal. The block stays visible. */
  close(): void {
    if (this.#closed) return;
    this.#closed = true;
    this.#output.off("resize", this.#onResize);
    this.#output.write(`${toLineStart}${clearBelow}${showCursor}`);
    this.#readline.close();
  }

  /**
   * After Enter, the cursor is below the entered line. Moves that line into the scrollback and
   * redraws the block below it.
   */
  #entered(text: string): void {
    const rows = Math.floor(measureWidth(prompt + text) / this.columns) + 1;
    const echo = this.#paint("quiet", prompt) + text;
    this.#draw(text.trim() === "" ? [] : [echo], rows);
  }

  /**
   * @param rowsBelow - The cursor's distance from the end of the block. Default: its row within the
   *   prompt.
   */
  #draw(history: readonly string[], rowsBelow: number = this.#readline.getCursorPos().rows): void {
    if (this.#closed) return;
    const up = this.#drawnRows() + rowsBelow;
    const room = Math.max(1, (this.#output.rows || 24) - 2);
    this.#drawn = this.#block.slice(-room);
    const lines = [...history, ...this.#drawn]
      .map((line) => `${line}${clearToEndOfLine}\n`)
      .join("");
    this.#output.cork();
    this.#output.write(
      `${beginFrame}${hideCursor}${toLineStart}${up > 0 ? `${csi}${up}A` : ""}${lines}${clearBelow}`,
    );
    // Readline first moves up by `prevRows` to reach the prompt, but the cursor is already there.
    (this.#readline as { prevRows?: number }).prevRows = 0;
    this.#readline.prompt(true);
    this.#output.write(`${showCursor}${endFrame}`);
    this.#output.uncork();
  }

  /**
   * Counts the rows that the block occupies, including lines that wrapped when the terminal was
   * narrowed.
   */
  #drawnRows(): number {
    return (this.#drawn ?? []).reduce(
      (rows, line) => rows + Math.max(1, Math.ceil(measureWidth(line) / this.columns)),
      0,
    );
  }

  readonly #onResize = (): void => this.#draw([]);
}
