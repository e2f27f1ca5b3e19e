// SPDX-License-Identifier: MPL-2.0
//
// Decides when to tell the server that the user is reading a channel (spec/devices.md, Y2.4).

const PAUSE_MS = 20_000;

/** All times are milliseconds of one monotonic clock. */
export class Attention {
  inputAt = -Infinity;
  messageAt = -Infinity;
  reportAt = -Infinity;

  /**
   * When the next report is due. An unattended screen makes none, so that the user's phone rings.
   *
   * @returns {number | null}
   */
  get dueAt() {
    const isPresent = this.inputAt > this.messageAt && this.inputAt > this.reportAt;
    return isPresent ? Math.max(this.inputAt, this.reportAt + PAUSE_MS) : null;
  }
}
