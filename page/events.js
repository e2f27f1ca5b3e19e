// SPDX-License-Identifier: MPL-2.0
//
// Events between the parts of the page. The first value of each is a Channel.
//
// status    its connection has changed            change    its messages, draft or bell have
// message   a new Message has come                image     the user opens an image
// sent      the user has sent a message           menu      the user asks what can be done with a Message
// open      the user wants to see it              leave     the user leaves it
// write     the user goes on writing              link      the user follows a fragment; the Channel is null
// blank     the user wants the form for open channels; the Channel is null

const listeners = {};

export const on = (type, run) => (listeners[type] ??= []).push(run);

export const emit = (type, ...values) => listeners[type]?.forEach((run) => run(...values));
