/** Rates over time as charts, and the load of `vedette up`. */
import type { Chart as ChartClass, Scale } from 'chart.js';
import { useEffect, useRef } from 'preact/hooks';
import { formatDuration } from '../../base/text/format.js';
import type { LabState } from '../monitoring/web/dashboard-messages.js';
import type { Act } from './lab.js';

/** A global that the Chart.js script defines. */
declare const Chart: typeof ChartClass;

const TIME = new Intl.DateTimeFormat(undefined, { timeStyle: 'medium' });

const LABEL_STEPS_MS = [1, 2, 5, 10, 15, 30, 60, 120, 300, 600].map((seconds) => seconds * 1000);
/** The room for one label and a gap, in multiples of the font size. */
const LABEL_WIDTH_EM = 9;

/** Labels round times at equal distances, because Chart.js also labels the end of the data, however close that is to the last label. */
function placeTimeLabels(scale: Scale): void {
  const { min, max, chart } = scale;
  const minStepMs =
    ((max - min) * LABEL_WIDTH_EM * (Chart.defaults.font.size ?? 12)) / Math.max(1, chart.width);
  const stepMs = LABEL_STEPS_MS.find((each) => each >= minStepMs) ?? minStepMs;
  scale.ticks = [];
  for (let value = Math.ceil(min / stepMs) * stepMs; value <= max; value += stepMs)
    scale.ticks.push({ value });
}

interface Line {
  readonly label: string;
  readonly color: string;
  readonly points: readonly { x: number; y: number }[];
}

export function Rates({ lines }: { lines: readonly Line[] }) {
  const canvas = useRef<HTMLCanvasElement>(null);
  const chart = useRef<ChartClass<'line'> | null>(null);
  useEffect(() => {
    // Gray is readable in both color schemes.
    Chart.defaults.color = '#808890';
    const grid = { color: '#80808030' };
    const ticks = {
      autoSkip: false,
      maxRotation: 0,
      callback: (ms: number | string) => TIME.format(Number(ms)),
    };
    chart.current ??= new Chart(canvas.current!, {
      type: 'line',
      data: { datasets: [] },
      options: {
        animation: false,
        maintainAspectRatio: false,
        plugins: { legend: { display: lines.length > 1, labels: { boxHeight: 0 } } },
        scales: {
          x: { type: 'linear', bounds: 'data', grid, ticks, afterBuildTicks: placeTimeLabels },
          y: { min: 0, grid },
        },
      },
    });
    chart.current.data.datasets = lines.map(({ label, color, points }) => ({
      label,
      data: [...points],
      borderColor: color,
      borderWidth: 2,
      pointRadius: 0,
    }));
    chart.current.update();
  }, [lines[0].points.at(-1)?.x]);
  return (
    <div class="chart">
      <canvas
        ref={canvas}
        role="img"
        aria-label={`${lines.map(({ label }) => label).join(' and ')} per second`}
      />
    </div>
  );
}

export function Load({ lab: { isLoaded, samples, pauses, proxy }, act }: { lab: LabState; act: Act }) {
  const line = (label: 'acknowledged' | 'failed', color: string): Line => ({
    label,
    color,
    points: samples.map((sample) => ({ x: sample.timeMs, y: sample[label] })),
  });
  return (
    <>
      <h2>Test writes{proxy !== null && ' through the proxy'}</h2>
      <div class="card">
        <button onClick={() => act(isLoaded ? 'stop-load' : 'start-load')}>
          {isLoaded ? 'Stop test writes' : 'Start test writes'}
        </button>
        {samples.length > 0 && <Rates lines={[line('acknowledged', '#1a936f'), line('failed', '#d55e00')]} />}
        {pauses.toReversed().map(({ startMs, ms, errors }) => (
          <p>
            Pause of <b>{formatDuration(ms)}</b> at {TIME.format(startMs)}:{' '}
            {Object.entries(errors)
              .map(([code, count]) => `${count} × ${code}`)
              .join(', ') || 'writes were delayed, without errors'}
          </p>
        ))}
      </div>
    </>
  );
}
