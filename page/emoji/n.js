// SPDX-License-Identifier: MIT
// See ../emoji.js.

export default `
nail_care=💅 name_badge=📛 namibia=🇳🇦 national_park=🏞️ nauru=🇳🇷 nauseated_face=🤢
nazar_amulet=🧿 necktie=👔 negative_squared_cross_mark=❎ nepal=🇳🇵 nerd_face=🤓
nest_with_eggs=🪺 nesting_dolls=🪆 netherlands=🇳🇱 neutral_face=😐 new=🆕 new_caledonia=🇳🇨
new_moon=🌑 new_moon_with_face=🌚 new_zealand=🇳🇿 newspaper=📰 newspaper_roll=🗞️
next_track_button=⏭️ ng=🆖 ng_man=🙅‍♂️ ng_woman=🙅‍♀️ nicaragua=🇳🇮 niger=🇳🇪 nigeria=🇳🇬
night_with_stars=🌃 nine=9️⃣ ninja=🥷 niue=🇳🇺 no_bell=🔕 no_bicycles=🚳 no_entry=⛔
no_entry_sign=🚫 no_good=🙅 no_good_man=🙅‍♂️ no_good_woman=🙅‍♀️ no_mobile_phones=📵
no_mouth=😶 no_pedestrians=🚷 no_smoking=🚭 non-potable_water=🚱 norfolk_island=🇳🇫
north_korea=🇰🇵 northern_mariana_islands=🇲🇵 norway=🇳🇴 nose=👃 notebook=📓
notebook_with_decorative_cover=📔 notes=🎶 nut_and_bolt=🔩
`;
