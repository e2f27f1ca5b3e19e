// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
cactus=🌵 cake=🍰 calendar=📆 call_me_hand=🤙 calling=📲 cambodia=🇰🇭 camel=🐫 camera=📷
camera_flash=📸 cameroon=🇨🇲 camping=🏕️ canada=🇨🇦 canary_islands=🇮🇨 cancer=♋ candle=🕯️
candy=🍬 canned_food=🥫 canoe=🛶 cape_verde=🇨🇻 capital_abcd=🔠 capricorn=♑ car=🚗
card_file_box=🗃️ card_index=📇 card_index_dividers=🗂️ caribbean_netherlands=🇧🇶
carousel_horse=🎠 carpentry_saw=🪚 carrot=🥕 cartwheeling=🤸 cat2=🐈 cat=🐱 cayman_islands=🇰🇾
cd=💿 central_african_republic=🇨🇫 ceuta_melilla=🇪🇦 chad=🇹🇩 chains=⛓️ chair=🪑 champagne=🍾
chart=💹 chart_with_downwards_trend=📉 chart_with_upwards_trend=📈 checkered_flag=🏁 cheese=🧀
cherries=🍒 cherry_blossom=🌸 chess_pawn=♟️ chestnut=🌰 chicken=🐔 child=🧒 children_crossing=🚸
chile=🇨🇱 chipmunk=🐿️ chocolate_bar=🍫 chopsticks=🥢 christmas_island=🇨🇽 christmas_tree=🎄
church=⛪ cinema=🎦 circus_tent=🎪 city_sunrise=🌇 city_sunset=🌆 cityscape=🏙️ cl=🆑 clamp=🗜️
clap=👏 clapper=🎬 classical_building=🏛️ climbing=🧗 climbing_man=🧗‍♂️ climbing_woman=🧗‍♀️
clinking_glasses=🥂 clipboard=📋 clipperton_island=🇨🇵 clock1030=🕥 clock10=🕙 clock1130=🕦
clock11=🕚 clock1230=🕧 clock12=🕛 clock130=🕜 clock1=🕐 clock230=🕝 clock2=🕑 clock330=🕞
clock3=🕒 clock430=🕟 clock4=🕓 clock530=🕠 clock5=🕔 clock630=🕡 clock6=🕕 clock730=🕢 clock7=🕖
clock830=🕣 clock8=🕗 clock930=🕤 clock9=🕘 closed_book=📕 closed_lock_with_key=🔐
closed_umbrella=🌂 cloud=☁️ cloud_with_lightning=🌩️ cloud_with_lightning_and_rain=⛈️
cloud_with_rain=🌧️ cloud_with_snow=🌨️ clown_face=🤡 clubs=♣️ cn=🇨🇳 coat=🧥 cockroach=🪳
cocktail=🍸 coconut=🥥 cocos_islands=🇨🇨 coffee=☕ coffin=⚰️ coin=🪙 cold_face=🥶 cold_sweat=😰
collision=💥 colombia=🇨🇴 comet=☄️ comoros=🇰🇲 compass=🧭 computer=💻 computer_mouse=🖱️
confetti_ball=🎊 confounded=😖 confused=😕 congo_brazzaville=🇨🇬 congo_kinshasa=🇨🇩
congratulations=㊗️ construction=🚧 construction_worker=👷 construction_worker_man=👷‍♂️
construction_worker_woman=👷‍♀️ control_knobs=🎛️ convenience_store=🏪 cook=🧑‍🍳
cook_islands=🇨🇰 cookie=🍪 cool=🆒 cop=👮 copyright=©️ coral=🪸 corn=🌽 costa_rica=🇨🇷
cote_divoire=🇨🇮 couch_and_lamp=🛋️ couple=👫 couple_with_heart=💑
couple_with_heart_man_man=👨‍❤️‍👨 couple_with_heart_woman_man=👩‍❤️‍👨
couple_with_heart_woman_woman=👩‍❤️‍👩 couplekiss=💏 couplekiss_man_man=👨‍❤️‍💋‍👨
couplekiss_man_woman=👩‍❤️‍💋‍👨 couplekiss_woman_woman=👩‍❤️‍💋‍👩 cow2=🐄 cow=🐮
cowboy_hat_face=🤠 crab=🦀 crayon=🖍️ credit_card=💳 crescent_moon=🌙 cricket=🦗 cricket_game=🏏
croatia=🇭🇷 crocodile=🐊 croissant=🥐 crossed_fingers=🤞 crossed_flags=🎌 crossed_swords=⚔️
crown=👑 crutch=🩼 cry=😢 crying_cat_face=😿 crystal_ball=🔮 cuba=🇨🇺 cucumber=🥒
cup_with_straw=🥤 cupcake=🧁 cupid=💘 curacao=🇨🇼 curling_stone=🥌 curly_haired_man=👨‍🦱
curly_haired_woman=👩‍🦱 curly_loop=➰ currency_exchange=💱 curry=🍛 cursing_face=🤬 custard=🍮
customs=🛃 cut_of_meat=🥩 cyclone=🌀 cyprus=🇨🇾 czech_republic=🇨🇿
`;
