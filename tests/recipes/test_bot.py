"""The bot of docs/programs.md, on a server that keeps crashing."""

import mles
from guide import TESTER, Recipe
from servers import PATIENCE

KILLS = 20


class Bot(Recipe):
    def test_each_command_is_handled_and_answered_exactly_once(self) -> None:
        link = self.invite("bot-key")
        server = self.serve("limit = 1000\n")
        server.post("house.pump", "speed 999", TESTER)  # This is history for the bot.
        bot = self.python("bot", link)
        bot.expect("ready")
        user = mles.connect(f"{server.url}/#channel=house.pump&{TESTER}", name="alice", ssl=server.tls, live=True)
        self.addCleanup(user.close)
        answers: list[str | bytes] = []

        def wait_for_answer(speed: int) -> None:
            while f"The speed is now {speed}." not in answers:
                if (message := user.receive(PATIENCE)).sender == "pumpbot":
                    answers.append(message.data)

        for speed in range(0, 3 * KILLS, 3):
            server.post("house.pump", f"speed {speed}", TESTER)
            # The server has not yet stored this command when it dies, so the client has to send it again.
            user.send(f"alice: speed {speed + 1}", PATIENCE)
            if speed % 2:  # Half of the kills hit a bot that has answered, and half a bot that is busy.
                wait_for_answer(speed + 1)
            server.kill()
            server.start()
            server.post("house.pump", f"speed {speed + 2}", TESTER)
            wait_for_answer(speed + 2)
            wait_for_answer(speed + 1)

        # A duplicate would arrive before the answer to this command.
        speeds = range(3 * KILLS + 1)
        user.send(f"speed {speeds[-1]}", PATIENCE)
        wait_for_answer(speeds[-1])
        bot.expect(f"speed to {speeds[-1]}$")
        handled = [line for line in bot.output if line.startswith("setting")]
        self.assertCountEqual(handled, [f"setting the speed to {speed}" for speed in speeds])
        self.assertCountEqual(answers, [f"The speed is now {speed}." for speed in speeds])
        commands = [f"alice: speed {speed}" if speed % 3 == 1 else f"speed {speed}" for speed in speeds]
        self.assertCountEqual(server.payloads("house.pump", TESTER), ["speed 999", *commands, *answers])
