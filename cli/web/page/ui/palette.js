// Gives each name one of the series colors of style.css, and keeps it while the page is open.

const SERIES = 9;

class Palette {
  constructor() {
    /** @type {Map<string, string>} */
    this.colors = new Map();
  }

  /**
   * The name of a color variable. Names past the last color share one.
   * @param {string} name
   */
  colorOf(name) {
    if (!this.colors.has(name) && this.colors.size < SERIES) this.colors.set(name, `series-${this.colors.size + 1}`);
    return this.colors.get(name) || "series-other";
  }
}

/** A team has the same color in every view. */
export const teamPalette = new Palette();
