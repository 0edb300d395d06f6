// The charts of the cluster's activity. Chart.js draws them from the field `activity` of /v1/status.

/**
 * @typedef {{from: number, interval_ms: number, reads: number[], writes: number[], errors: number[], retries: number[],
 *   median_ms: (number | null)[], p99_ms: (number | null)[]}} Activity
 * @typedef {{label: string, colour: string, values: (number | null)[]}} Curve `colour` names a class and a variable of style.css.
 */

const minuteMs = 60_000;
const shownMsMin = 2 * minuteMs;

/** @param {number} amount @returns {string} Two significant digits, or the whole number. */
const rounded = amount => amount.toLocaleString('en', amount < 10 ? { maximumSignificantDigits: 2 } : { maximumFractionDigits: 0 });

/** @param {number} amount @returns {string} "150K", so that it fits beside the axis. */
const tickText = amount => amount.toLocaleString('en', { notation: 'compact', maximumSignificantDigits: 3 });

/** @param {number} rate @param {string} thing @returns {string} "1,200 writes per second" */
function rateText(rate, thing) {
  if (rate > 0 && rate < 0.5) return `less than 1 ${thing} per second`;
  return `${Math.round(rate).toLocaleString('en')} ${thing}${Math.round(rate) === 1 ? '' : 's'} per second`;
}

/** @param {Activity} activity @param {'reads' | 'writes' | 'errors' | 'retries'} field @returns {number[]} */
const ratesOf = (activity, field) => activity[field].map(count => (count * 1000) / activity.interval_ms);

/** @param {number} ms @param {boolean} [hasSeconds] @returns {string} */
const clockTime = (ms, hasSeconds) => new Date(ms).toLocaleTimeString([], { hourCycle: 'h23', timeStyle: hasSeconds ? 'medium' : 'short' });

/** @param {{min: number, max: number, width: number, ticks: object[]}} axis Gets its ticks at round times. */
function placeTicks(axis) {
  const fits = minutes => (axis.max - axis.min) / (minutes * minuteMs) <= Math.max(axis.width / 80, 2);
  const stepMs = ([1, 2, 5, 10, 15].find(fits) ?? 30) * minuteMs;
  axis.ticks = [];
  for (let value = Math.ceil(axis.min / stepMs) * stepMs; value <= axis.max; value += stepMs) axis.ticks.push({ value });
}

/** @param {string} unit @returns {object} */
const optionsOf = unit => ({
  animation: false,
  maintainAspectRatio: false,
  interaction: { mode: 'index', intersect: false },
  scales: {
    x: { type: 'linear', afterBuildTicks: placeTicks, ticks: { callback: ms => clockTime(ms), maxRotation: 0 } },
    y: { min: 0, suggestedMax: 1, ticks: { callback: tickText, maxTicksLimit: 5 }, afterFit: axis => { axis.width = 52; } },
  },
  plugins: {
    legend: { display: false },
    tooltip: {
      callbacks: {
        title: ([{ parsed }]) => clockTime(parsed.x, true),
        label: ({ dataset, parsed }) => `${dataset.label}: ${parsed.y === null ? 'no requests' : `${rounded(parsed.y)} ${unit}`}`,
      },
    },
  },
});

const Plot = {
  oncreate(node) {
    node.state.chart = new Chart(node.dom.firstChild, { type: 'line', options: optionsOf(node.attrs.unit) });
    this.onupdate(node);
  },

  onupdate({ dom, state: own, attrs: { activity, curves } }) {
    const style = getComputedStyle(dom);
    const colourOf = name => style.getPropertyValue(`--${name}`).trim();
    // The page is drawn every second or so, but the curves seldom change.
    const drawn = JSON.stringify([activity.from, curves, colourOf('accent')]);
    if (drawn === own.drawn) return;
    own.drawn = drawn;
    // A point stands at the end of its interval.
    const timeOf = place => activity.from + (place + 1) * activity.interval_ms;
    own.chart.data.datasets = curves.map(({ label, colour, values }) => ({
      label,
      data: values.map((y, place) => ({ x: timeOf(place), y })),
      borderColor: colourOf(colour),
      backgroundColor: `${colourOf(colour)}22`,
      borderWidth: 1.5,
      fill: curves.length === 1,
      // A value without neighbours has no line.
      pointRadius: values.map((_, place) => ((values[place - 1] ?? values[place + 1] ?? null) === null ? 1.5 : 0)),
    }));
    const { x, y } = own.chart.options.scales;
    x.max = timeOf(activity.reads.length - 1);
    x.min = Math.min(timeOf(0), x.max - shownMsMin);
    for (const axis of [x, y]) {
      axis.ticks.color = colourOf('faint');
      axis.grid.color = axis.grid.borderColor = colourOf('line');
    }
    own.chart.update();
  },

  onremove({ state: own }) {
    own.chart.destroy();
  },

  view: ({ attrs }) => m('.plot', m('canvas', { role: 'img', 'aria-label': attrs.name })),
};

/** @param {string} title @param {any} latest @param {{name: string, unit: string, activity: Activity, curves: Curve[]}} plot */
const chart = (title, latest, plot) => m('figure.sheet', [m('figcaption', [m('strong', title), m('span', latest)]), m(Plot, plot)]);

/** @param {Activity} activity @param {string} title @param {string} thing @param {string} colour @returns {object} */
function rateChart(activity, title, thing, colour) {
  const field = `${thing}s`;
  const values = ratesOf(activity, field);
  return chart(title, values.length === 0 ? '' : rateText(values.at(-1), thing),
    { name: `chart of ${field}`, unit: 'per second', activity, curves: [{ label: field, colour, values }] });
}

/** @param {Activity} activity @param {string} title @param {string} name @param {string} unit @param {Curve[]} curves @returns {object} */
function chartWithLegend(activity, title, name, unit, curves) {
  const legend = curves.map(({ label, colour, values }, place) => {
    const latest = values.at(-1) ?? null;
    return [place > 0 ? ', ' : '', m('span', { class: colour }, latest === null ? label : `${label} ${rounded(latest)}`)];
  });
  return chart(title, legend, { name: `chart of ${name}`, unit, activity, curves });
}

/** @param {Activity | undefined} activity @returns {any} */
export function chartsView(activity) {
  if (!activity) return null;
  return m('.charts', [
    rateChart(activity, 'Reads', 'read', 'accent'),
    rateChart(activity, 'Writes', 'write', 'good'),
    chartWithLegend(activity, 'Latency in ms', 'latency', 'ms', [{ label: 'median', colour: 'accent', values: activity.median_ms },
      { label: '99th percentile', colour: 'warn', values: activity.p99_ms }]),
    chartWithLegend(activity, 'Errors per second', 'errors', 'per second', [{ label: 'failed', colour: 'bad', values: ratesOf(activity, 'errors') },
      { label: 'unavailable', colour: 'warn', values: ratesOf(activity, 'retries') }]),
  ]);
}
