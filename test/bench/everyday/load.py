"""Sends lone requests at an even pace, and prints their waits in milliseconds as JSON. Node's timers are too coarse for that.

    load.py HOST PORT PASSWORD RATE SECONDS
"""
import collections, json, random, select, socket, sys, time

CONNECTIONS, KEYS, VALUE = 20, 20_000, 'v' * 200
host, port, password, rate, seconds = sys.argv[1:]
interval, count = 1 / float(rate), int(float(rate) * float(seconds))


def send(connection, *words):
    connection.sendall((f'*{len(words)}\r\n' + ''.join(f'${len(word)}\r\n{word}\r\n' for word in words)).encode())


def receive(connection):
    reply = connection.recv(4096)
    if not reply.startswith((b'+', b'$')):
        sys.exit(f'unexpected reply: {reply}')


idle = collections.deque(socket.create_connection((host, int(port))) for _ in range(CONNECTIONS))
for connection in idle if password else []:
    send(connection, 'AUTH', password)
    receive(connection)

due_times, waits, number, start = {}, [], 0, time.perf_counter()
while len(waits) < count:
    due = start + number * interval
    pause = due - time.perf_counter() if idle and number < count else 1
    if pause <= 0:
        connection, key = idle.popleft(), f'key:{random.randrange(KEYS)}'
        send(connection, *(('SET', key, VALUE, 'EX', '3600') if random.random() < 0.5 else ('GET', key)))
        due_times[connection] = due
        number += 1
        continue
    for connection in select.select(due_times, [], [], pause)[0]:
        receive(connection)
        waits.append(round(1000 * (time.perf_counter() - due_times.pop(connection)), 3))
        idle.append(connection)
json.dump(waits, sys.stdout)
