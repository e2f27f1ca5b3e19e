// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
t-rex=🦖 taco=🌮 tada=🎉 taiwan=🇹🇼 tajikistan=🇹🇯 takeout_box=🥡 tamale=🫔 tanabata_tree=🎋
tangerine=🍊 tanzania=🇹🇿 taurus=♉ taxi=🚕 tea=🍵 teacher=🧑‍🏫 teapot=🫖 technologist=🧑‍💻
teddy_bear=🧸 telephone=☎️ telephone_receiver=📞 telescope=🔭 tennis=🎾 tent=⛺ test_tube=🧪
thailand=🇹🇭 thermometer=🌡️ thinking=🤔 thong_sandal=🩴 thought_balloon=💭 thread=🧵 three=3️⃣
thumbsdown=👎 thumbsup=👍 ticket=🎫 tickets=🎟️ tiger2=🐅 tiger=🐯 timer_clock=⏲️ timor_leste=🇹🇱
tipping_hand_man=💁‍♂️ tipping_hand_person=💁 tipping_hand_woman=💁‍♀️ tired_face=😫 tm=™️
togo=🇹🇬 toilet=🚽 tokelau=🇹🇰 tokyo_tower=🗼 tomato=🍅 tonga=🇹🇴 tongue=👅 toolbox=🧰 tooth=🦷
toothbrush=🪥 top=🔝 tophat=🎩 tornado=🌪️ tr=🇹🇷 trackball=🖲️ tractor=🚜 traffic_light=🚥
train2=🚆 train=🚋 tram=🚊 transgender_flag=🏳️‍⚧️ transgender_symbol=⚧️
triangular_flag_on_post=🚩 triangular_ruler=📐 trident=🔱 trinidad_tobago=🇹🇹
tristan_da_cunha=🇹🇦 triumph=😤 troll=🧌 trolleybus=🚎 trophy=🏆 tropical_drink=🍹
tropical_fish=🐠 truck=🚚 trumpet=🎺 tshirt=👕 tulip=🌷 tumbler_glass=🥃 tunisia=🇹🇳 turkey=🦃
turkmenistan=🇹🇲 turks_caicos_islands=🇹🇨 turtle=🐢 tuvalu=🇹🇻 tv=📺
twisted_rightwards_arrows=🔀 two=2️⃣ two_hearts=💕 two_men_holding_hands=👬
two_women_holding_hands=👭
`;
