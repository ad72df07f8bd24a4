// Reads Server-Sent Events with fetch, which unlike EventSource shows why a request was refused.

// The server sends something every 15 seconds.
const SILENCE_MS = 45000;

// Calls `handle(kind, data)` for each event, until the stream ends or `controller` aborts.
export async function readEvents(response, controller, handle) {
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  let rest = "";
  for (;;) {
    const silence = setTimeout(() => controller.abort(), SILENCE_MS);
    const { done, value } = await reader.read().finally(() => clearTimeout(silence));
    if (done || controller.signal.aborted) return;
    const events = (rest + value).split("\n\n");
    rest = events.pop();
    for (const event of events) {
      const [, kind, data] = event.match(/(?:^|\n)event: (\w+)\ndata: (.*)/s) ?? [];
      if (kind) handle(kind, JSON.parse(data));
    }
  }
}
